#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "cli/setup/import/tables.h"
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

// Takes the parameters that are not set from the global section. See rsyncd.conf(5).
ImportModule module_of(ConfSection section, const ConfSection& global, const ImportFiles& files) {
  auto& values = section.values;
  values.insert(global.values.begin(), global.values.end());
  ImportModule module{section.name, place_of(values["path"]).path, items(values["hosts allow"])};
  const auto add_ambiguity = [&](std::string_view parameter, std::string_view why) {
    module.ambiguities.push_back(
        printable(fmt::format("[{}]: {}: {}", module.name, parameter, why)));
  };
  if (module.path.find('%') != std::string::npos)
    add_ambiguity("path", "has a variable; write its value");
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
    number_ = number;
    text = trimmed(text);
    if (text.empty() || text.front() == '#' || text.front() == ';') return;
    if (text.front() == '&') return directive(text);
    if (text.front() == '[') return section(text);
    const std::size_t equals = text.find('=');
    if (equals == text.npos)
      return say("(a line)", "", Verdict::unknown,
                 "this line is neither [module] nor \"name = value\"; it is not shown, because it "
                 "may be a secret");
    parameter(trimmed(text.substr(0, equals)), trimmed(text.substr(equals + 1)));
  }

  ImportConf take(const ImportFiles& files) {
    for (ConfSection& section : sections_) {
      ImportModule& module =
          out_.modules.emplace_back(module_of(std::move(section), global_, files));
      if (merges_)
        module.ambiguities.push_back(printable(file_) +
                                     ": &merge is not followed; put those lines in its place");
    }
    return std::move(out_);
  }

 private:
  void say(std::string option, std::string value, Verdict verdict, std::string text) {
    std::string where = fmt::format("{}:{}", printable(file_), number_);
    if (in_module_) where += fmt::format(" [{}]", printable(sections_.back().name));
    out_.answers.push_back(
        {std::move(where), std::move(option), std::move(value), verdict, std::move(text)});
  }

  // An included file only adds modules. A merged one may change these.
  void directive(std::string_view text) {
    merges_ |= text.starts_with("&merge");
    say("&include", "", Verdict::unknown, "not followed: append that file to this one");
  }

  void section(std::string_view text) {
    const std::size_t end = text.find(']');
    const std::string_view name = trimmed(text.substr(1, end == text.npos ? end : end - 1));
    in_module_ = end != text.npos && !name.empty() && name != "global";
    if (name == "global") return;
    if (!in_module_) return say("[", "", Verdict::unknown, "a section without a name");
    sections_.push_back({std::string(name)});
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
    (in_module_ ? sections_.back() : global_).values[known->name] = value;
  }

  const std::string& file_;
  std::size_t number_ = 0;
  bool in_module_ = false, merges_ = false;
  ConfSection global_;
  std::vector<ConfSection> sections_;
  ImportConf out_;
};

}  // namespace

ImportConf read_conf(std::string_view text, const std::string& file, const ImportFiles& files) {
  ConfReader reader(file);
  std::size_t number = 0;
  std::string joined;  // of lines that end with a backslash
  while (!text.empty()) {
    const std::size_t end = text.find('\n');
    std::string_view line = text.substr(0, end);
    text.remove_prefix(end == text.npos ? text.size() : end + 1);
    ++number;
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.ends_with('\\')) {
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
