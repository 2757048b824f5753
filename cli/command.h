#pragma once
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cli/parse_time.h"

// How a command declares its options. Only parser/ includes CLI11, which is slow to compile.
namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace syncline {

class Parser;

// The options that commands share.
struct Context {
  std::string home;  // the node's home directory
  bool json = false;
  std::vector<std::string> words{};  // the arguments as typed, but with secrets wiped
};

// Refers to a declared option, and is valid as long as the Parser. Calls can be chained.
class Option {
 public:
  // Returns what is wrong with a value, or "".
  using Check = std::function<std::string(const std::string&)>;

  Option(Parser& parser, CLI::Option& option) : parser_(&parser), option_(&option) {}
  Option required();
  Option hidden();         // from --help; the man page still has it
  Option secret();         // its value is wiped from the list of processes
  Option shows_default();  // --help shows the value that the variable has now
  Option value_name(const char* name);
  Option check(Check check, const char* value_name = "");
  Option one_of(std::vector<std::string> choices);
  Option between(std::uint32_t least, std::uint32_t most);
  Option excludes(Option other);
  Option excludes(const char* name);
  Option needs(Option other);
  bool was_given() const;  // after parsing

 private:
  Parser* parser_;
  CLI::Option* option_;
};

// Refers to a declared command, and is valid as long as the Parser. An option named like "PATH" is
// positional. Parsing writes to the variables of the options, so take those from values().
class Command {
 public:
  // Does the work, prints the result, and returns the exit status (see exit_status.h).
  using Run = std::function<int(const Context&)>;

  Command(Parser& parser, CLI::App& app) : parser_(&parser), app_(&app) {}
  Command add(const std::string& name, const std::string& help);
  Command add_group(const char* name, const char* help);  // a command must follow its name
  Command with_json();                                    // declares --json
  Command hidden();                                       // from --help
  Command without_home();                                 // it runs even if no home is known

  // Returns a new T that lives as long as the Parser.
  template <class T>
  T& values() {
    const auto made = std::make_shared<T>();
    keep(made);
    return *made;
  }

  Option flag(const char* name, bool& value, const char* help);
  Option option(const char* name, std::string& value, const char* help);
  Option option(const char* name, std::uint16_t& value, const char* help);
  Option option(const char* name, std::uint32_t& value, const char* help);
  Option repeated(const char* name, std::vector<std::string>& values, const char* help);
  // Takes all remaining words.
  Option arguments(const char* name, std::vector<std::string>& values, const char* help);
  // These take the forms of parse_time.h. `usual` is the default, such as "5s".
  Option time(const char* name, WallTime& value, TimeUse use = TimeUse::moment);
  Option duration(const char* name, std::uint64_t& ms, const char* usual, std::uint64_t most_ms,
                  const char* help);

  // Of a command and one below it, only the lower one runs.
  void runs(Run run);

 private:
  void keep(std::shared_ptr<void> values);

  Parser* parser_;
  CLI::App* app_;
};

}  // namespace syncline
