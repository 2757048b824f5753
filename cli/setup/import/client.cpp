#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "cli/setup/import/tables.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

// Removes the user name and password from a source or destination.
std::string without_user(std::string_view text) {
  const std::size_t scheme = text.find("://");
  const std::size_t start = scheme == text.npos ? 0 : scheme + 3;
  const std::size_t at = text.rfind('@');
  const std::size_t end = scheme == text.npos ? text.find(':') : text.size();
  if (at == text.npos || at < start) return std::string(text);
  if (scheme == text.npos && end == text.npos) return std::string(text);  // a local name with an @
  return std::string(text.substr(0, start)) + std::string(text.substr(at + 1));
}

class ClientReader {
 public:
  ClientReader(const ShellCommand& words, const std::string& where, const ImportFiles& files)
      : words_(words), where_(where), files_(files) {}

  ImportClient read() {
    ShellCommand places;
    for (bool options = true; at_ < words_.size(); ++at_) {
      const std::string_view word = words_[at_].text;
      if (options && word == "--")
        options = false;
      else if (options && word.starts_with("--"))
        read_long(word.substr(2));
      else if (options && word.starts_with('-') && word.size() > 1)
        read_letters(word.substr(1));
      else
        places.push_back({without_user(word), words_[at_].flaw});
    }
    take_places(places);
    if (!given_.contains("recursive"))
      add_ambiguity("without -a or -r, rsync does not copy directories");
    out_.keeps_all_attributes =
        std::ranges::all_of(kArchive, [&](const char* name) { return given_.contains(name); });
    out_.deletes = std::ranges::any_of(given_, [](auto name) { return name.starts_with("del"); });
    return std::move(out_);
  }

 private:
  static constexpr const char* kArchive[] = {"recursive", "links", "perms",
                                             "times",     "owner", "group"};

  void add_ambiguity(const std::string& text) { out_.ambiguities.push_back(where_ + ": " + text); }

  void say(const std::string& option, std::string value, Verdict verdict, const std::string& text) {
    out_.answers.push_back({where_, option, std::move(value), verdict, text});
    if (verdict >= Verdict::unsupported) add_ambiguity(option + ": " + text);
  }

  // `value` is in the word at `at_`.
  void answer(const RsyncOption& option, const std::string& shown, const std::string& value) {
    const std::string_view name = option.name;
    given_.insert(name);
    if (name == "archive") given_.insert(std::begin(kArchive), std::end(kArchive));
    const std::string printed = option.shows_value ? printable(value) : "";
    const bool is_rule =
        name == "filter" || name.starts_with("exclude") || name.starts_with("include");
    if (const char* flaw = words_[at_].flaw; flaw && is_rule)
      return say(shown, printed, Verdict::unknown, fmt::format("{} {}", printed, flaw));
    const Status added = add_rules_of_option(name, value, files_, out_.rules);
    if (!added) return say(shown, printed, Verdict::unsupported, printable(added.error().message));
    say(shown, printed, option.verdict, option.text);
  }

  // Returns an option's value: the text after the equals sign, or the next word.
  std::string value_of(bool given, std::string_view here) {
    if (given || at_ + 1 >= words_.size()) return std::string(here);
    return words_[++at_].text;
  }

  void read_long(std::string_view text) {
    const std::size_t equals = text.find('=');
    const std::string_view name = text.substr(0, equals);
    const bool given = equals != text.npos;
    const std::string_view here = given ? text.substr(equals + 1) : "";
    if (const RsyncOption* option = rsync_option(name)) {
      const std::string value = option->takes_value ? value_of(given, here) : "";
      return answer(*option, fmt::format("--{}", name), value);
    }
    if (name.starts_with("no-")) {
      const std::string_view rest = name.substr(3);
      const RsyncOption* option =
          rest.size() == 1 ? rsync_option(rest.front()) : rsync_option(rest);
      if (option) return read_no(name, *option);
    }
    unknown(fmt::format("--{}", printable(name.substr(0, 40))));
  }

  // "--no-perms": takes back what another option (-a) asked for.
  void read_no(std::string_view name, const RsyncOption& option) {
    given_.erase(option.name);
    const std::string shown = fmt::format("--{}", name);
    if (option.verdict == Verdict::taken)
      return say(shown, "", Verdict::differs, fmt::format("stays on: {}", option.text));
    say(shown, "", Verdict::not_needed,
        fmt::format("nothing to turn off (--{}: {})", option.name, option.text));
  }

  void read_letters(std::string_view letters) {
    for (std::size_t i = 0; i < letters.size(); ++i) {
      const RsyncOption* option = rsync_option(letters[i]);
      const std::string shown = fmt::format("-{}", printable(letters.substr(i, 1)));
      if (!option) {
        unknown(shown);
        continue;
      }
      if (!option->takes_value) {
        answer(*option, shown, "");
        continue;
      }
      std::string_view rest = letters.substr(i + 1);
      if (rest.starts_with('=')) rest.remove_prefix(1);
      return answer(*option, shown, value_of(!rest.empty(), rest));
    }
  }

  void unknown(const std::string& shown) {
    say(shown, "", Verdict::unknown,
        "unknown option; look it up in rsync(1), and remove it if it does not affect which files "
        "are copied");
  }

  void take_places(const ShellCommand& places) {
    for (const ShellWord& place : places) {
      const std::string shown = printable(place.text);
      // rsync itself fills in the wildcards of a remote source.
      if (place_of(place.text).path.find_first_of("*?[") != std::string::npos)
        add_ambiguity(
            shown +
            " has a wildcard, which leaves out hidden files; name the directory, with / at its "
            "end");
      else if (place.flaw && !place.text.starts_with('['))
        add_ambiguity(shown + ' ' + place.flaw);
    }
    if (places.size() != 2)
      return add_ambiguity(
          "it needs one source and one destination; give each source its own --client");
    out_.source = places[0].text;
    out_.destination = places[1].text;
    say("SRC", printable(out_.source), Verdict::differs,
        "becomes a server of the cluster, which syncs in both directions");
    say("DEST", printable(out_.destination), Verdict::differs,
        "becomes a server of the cluster, like the source");
  }

  const ShellCommand& words_;
  const std::string& where_;
  const ImportFiles& files_;
  std::size_t at_ = 0;
  std::set<std::string_view> given_;  // the names of the options that are on
  ImportClient out_;
};

}  // namespace

ImportClient read_client(const ShellCommand& arguments, const std::string& where,
                         const ImportFiles& files) {
  return ClientReader(arguments, where, files).read();
}

}  // namespace syncline
