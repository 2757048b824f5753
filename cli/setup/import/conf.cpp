#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "cli/setup/import/tables.h"
#include "protocol/limits.h"
#include "protocol/text/decode.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

std::string_view trimmed(std::string_view text) {
  const std::size_t from = text.find_first_not_of(" \t\r");
  if (from == text.npos) return {};
  return text.substr(from, text.find_last_not_of(" \t\r") - from + 1);
}

// Accepts only letters, blanks and '-'. That rules out lines of a secrets file given by mistake.
bool could_be_a_name(std::string_view text) {
  return text.size() <= 40 && std::ranges::all_of(text, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == ' ' || c == '-' ||
                  c == '_';
         });
}

std::vector<std::string> items(std::string_view text) {
  std::vector<std::string> out;
  std::string word;
  for (const char c : text) {
    if (c != ' ' && c != '\t' && c != ',') {
      word += c;
      continue;
    }
    if (!word.empty()) out.push_back(std::move(word));
    word.clear();
  }
  if (!word.empty()) out.push_back(std::move(word));
  return out;
}

// The parameters of one section, by their names in conf_parameters().
struct ConfSection {
  std::string name;
  std::map<std::string_view, std::string> values{};
};

// rsync knows only comments on lines of their own, but guides print them behind values. A pattern
// such as #*# is no comment.
bool has_trailing_comment(std::string_view parameter, const std::string& value) {
  if ((parameter == "path" || parameter.ends_with(" from")) && value.find('#') != value.npos)
    return true;
  return std::ranges::any_of(items(value), [&](const std::string& word) {
    return word == "#" || word == ";" || (parameter == "path" && word.starts_with(';'));
  });
}

constexpr std::size_t kMaxModuleNameBytes = 255;  // every answer repeats the name
static_assert(limits::import_line_bytes == 64 * 1024);

// Returns why the line cannot be one of a working rsyncd.conf, or null.
const char* foreign_line(std::string_view line) {
  const auto has = [&](std::string_view part) { return line.find(part) != line.npos; };
  if (line.size() > limits::import_line_bytes) return "is longer than 64 KiB";
  if (has({"\0", 1}))
    return "has a zero byte, as in UTF-16 without a byte order mark; save a copy as UTF-8";
  if (has("\r")) return "has a lone carriage return; save a copy with the line ends LF or CRLF";
  if (line.starts_with('#') || line.starts_with(';')) return nullptr;
  if (squeezed(line).starts_with("sync{") || has("default.rsync"))
    return "is from a configuration of lsyncd, which import does not read; give --client the same "
           "job as an rsync command";
  if (has("<sersync"))
    return "is from a configuration of sersync, which import does not read; give --client the "
           "same job as an rsync command";
  if (line.starts_with('&'))
    return "has &include or &merge, which import does not follow; put those lines in its place";
  return nullptr;
}

// Takes the parameters that are not set from the global section. See rsyncd.conf(5).
ImportModule module_of(ConfSection section, const ConfSection& global, const ImportFiles& files) {
  auto& values = section.values;
  values.insert(global.values.begin(), global.values.end());
  ImportModule module{section.name, place_of(values["path"]).path, items(values["hosts allow"])};
  const auto add_ambiguity = [&](std::string_view parameter, std::string_view why) {
    module.ambiguities.push_back(
        printable(fmt::format("[{}]: {}: {}", module.name, parameter, why)));
  };
  for (const char* name :
       {"path", "filter", "include from", "include", "exclude from", "exclude"}) {
    if (has_trailing_comment(name, values[name]))
      add_ambiguity(name, "rsync takes a comment for part of the value; give it a line of its own");
    if (std::ranges::count(values[name], '%') > 1)
      add_ambiguity(name, "has a variable; write its value");
  }
  if (module.path.starts_with('"') || module.path.starts_with('\''))
    add_ambiguity("path", "rsync takes quotes for part of the value; remove them");
  if (values["path"].empty()) add_ambiguity("path", "is missing");
  for (const auto& [name, value] : values) {
    const ConfParameter& parameter = *conf_parameter(name);
    if (parameter.verdict == Verdict::unsupported && !value.empty())
      add_ambiguity(name, parameter.text);
  }
  // The daemon takes them in this order, wherever they stand.
  for (const char* name : {"filter", "include from", "include", "exclude from", "exclude"}) {
    if (values[name].empty()) continue;
    if (const Status added = add_rules_of_parameter(name, values[name], files, module.rules);
        !added)
      add_ambiguity(name, added.error().message);
  }
  return module;
}

class ConfReader {
 public:
  explicit ConfReader(const std::string& file) : file_(file) {}

  void line(std::string_view text, std::size_t number) {
    if (!out_.refusal.empty()) return;
    number_ = number;
    text = trimmed(text);
    if (const char* why = foreign_line(text))
      out_.refusal = fmt::format("{}:{}: this line {}", printable(file_), number, why);
    if (text.empty() || text.front() == '#' || text.front() == ';') return;
    if (text.front() == '[') return section(text);
    const std::size_t equals = text.find('=');
    if (equals == text.npos)
      return say("(a line)", "", Verdict::unknown,
                 "this line is neither [module] nor \"name = value\"; it is not shown, because it "
                 "may be a secret");
    parameter(trimmed(text.substr(0, equals)), trimmed(text.substr(equals + 1)));
  }

  ImportConf take(const ImportFiles& files) {
    for (ConfSection& section : sections_)
      out_.modules.push_back(module_of(std::move(section), global_, files));
    return std::move(out_);
  }

 private:
  void say(std::string option, std::string value, Verdict verdict, std::string text) {
    std::string where = fmt::format("{}:{}", printable(file_), number_);
    if (module_) where += fmt::format(" [{}]", printable(sections_[*module_].name));
    out_.answers.push_back(
        {std::move(where), std::move(option), std::move(value), verdict, std::move(text)});
  }

  // As in rsync's loadparm.c, a name that comes again continues its module, and a new module starts
  // with the global values of that moment.
  void section(std::string_view text) {
    const std::size_t end = text.find(']');
    const std::string_view name = trimmed(text.substr(1, end == text.npos ? end : end - 1));
    module_.reset();
    if (squeezed(name) == "global") return;
    if (end == text.npos || name.empty() || name.size() > kMaxModuleNameBytes) {
      out_.refusal = fmt::format("{}:{}: write a section as [NAME]", printable(file_), number_);
      return;
    }
    const auto [known, is_new] = by_name_.try_emplace(squeezed(name), sections_.size());
    module_ = known->second;
    if (!is_new) return;
    sections_.push_back({std::string(name), global_.values});
    for (const auto& inherited : global_.values) inherited_bytes_ += inherited.second.size();
    if (inherited_bytes_ > limits::import_file_bytes)
      out_.refusal = fmt::format(
          "{}:{}: the modules together inherit more than {} bytes of global parameters; remove the "
          "modules that you do not need",
          printable(file_), number_, limits::import_file_bytes);
    say("[" + printable(name) + "]", "", Verdict::taken,
        "becomes a folder, of which every server has a copy");
  }

  void parameter(std::string_view name, std::string_view value) {
    const ConfParameter* known = conf_parameter(name);
    if (!known)
      return say(could_be_a_name(name) ? std::string(name) : "(a line)", "", Verdict::unknown,
                 "unknown parameter; look it up in rsyncd.conf(5)");
    const bool off = known->shows_value && (value == "no" || value == "false" || value == "0");
    if (off && known->verdict == Verdict::differs)
      return say(known->name, std::string(value), Verdict::not_needed,
                 "it is off, and Syncline does not do this either");
    say(known->name, known->shows_value ? printable(value) : "", known->verdict, known->text);
    (module_ ? sections_[*module_] : global_).values[known->name] = value;
    const auto [earlier, is_first] = last_answer_.try_emplace({module_, known}, 0);
    if (!is_first && module_) {
      out_.answers[earlier->second].verdict = Verdict::not_needed;
      out_.answers[earlier->second].text = "rsync uses only the last line with this parameter";
    }
    earlier->second = out_.answers.size() - 1;
  }

  const std::string& file_;
  std::size_t number_ = 0;
  std::size_t inherited_bytes_ = 0;
  std::optional<std::size_t> module_;  // in sections_; none in the global section
  std::map<std::string, std::size_t> by_name_;
  std::map<std::pair<std::optional<std::size_t>, const ConfParameter*>, std::size_t> last_answer_;
  ConfSection global_;
  std::vector<ConfSection> sections_;
  ImportConf out_;
};

}  // namespace

// Follows rsync's params.c: a backslash continues a line, also before blanks, but never a comment
// or a finished section header.
ImportConf read_conf(std::string_view bytes, const std::string& file, const ImportFiles& files) {
  const std::string decoded = decode_text(bytes);
  std::string_view text = decoded;
  ConfReader reader(file);
  std::size_t number = 0;
  std::string joined;  // of lines that end with a backslash
  while (!text.empty()) {
    const std::size_t end = text.find('\n');
    std::string_view line = text.substr(0, end);
    text.remove_prefix(end == text.npos ? text.size() : end + 1);
    ++number;
    line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
    if (joined.empty()) line.remove_prefix(std::min(line.find_first_not_of(" \t\\"), line.size()));
    const bool is_whole =
        joined.empty() && (line.starts_with('#') || line.starts_with(';') ||
                           (line.starts_with('[') && line.find(']') != line.npos));
    if (!is_whole && line.ends_with('\\')) {
      joined += line.substr(0, line.size() - 1);
      continue;
    }
    joined += line;
    reader.line(joined, number);
    joined.clear();
  }
  if (!joined.empty()) reader.line(joined, number);
  return reader.take(files);
}

}  // namespace syncline
