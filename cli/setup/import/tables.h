#pragma once
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cli/setup/import/import.h"
#include "cli/setup/import/shell.h"

// Private to cli/import/: the tables of rsync's options and parameters, and the two parsers.
// Lookups return a row of a static table, or null for an unknown name.
namespace syncline {

struct RsyncOption {
  const char* name;  // without the dashes
  char letter;       // 0: none
  bool takes_value;
  bool shows_value;  // the value is no secret, and is printed
  Verdict verdict;
  const char* text;
};
std::span<const RsyncOption> rsync_options();
const RsyncOption* rsync_option(std::string_view name);
const RsyncOption* rsync_option(char letter);

struct ConfParameter {
  const char* name;  // in lower case, single blanks
  bool shows_value;
  Verdict verdict;
  const char* text;
};
// Returns a parameter's or a section's name as rsync compares it: without case and white space.
std::string squeezed(std::string_view name);
std::span<const ConfParameter> conf_parameters();
const ConfParameter* conf_parameter(std::string_view name);  // case and white space do not count

using Rules = std::vector<std::string>;  // lines of .synclineignore: "- PATTERN" or "+ PATTERN"

// Appends what an option ("exclude-from") or a parameter ("exclude from") translates to; for most
// that is nothing. Fails with the reason if there is no exact translation.
Status add_rules_of_option(std::string_view name, const std::string& value,
                           const ImportFiles& files, Rules& rules);
Status add_rules_of_parameter(std::string_view name, const std::string& value,
                              const ImportFiles& files, Rules& rules);
// Returns the rules that have the same effect inside the subdirectory `name`. Fails if a rule may
// match that directory itself.
Result<Rules> rules_below(const Rules& rules, const std::string& name);

// One rsync command.
struct ImportClient {
  std::vector<ImportAnswer> answers;
  std::vector<std::string> ambiguities;
  std::string source, destination;  // without user names and passwords; set if nothing is ambiguous
  Rules rules;
  bool deletes = false, keeps_all_attributes = false;
};
ImportClient read_client(const ShellCommand& arguments, const std::string& where,
                         const ImportFiles& files);

// One side of a client's copy.
struct ImportPlace {
  std::string host{};                   // empty: the client's own server
  std::optional<std::string> module{};  // of host::module or rsync://host/module
  std::string path{};                   // below the module, if there is one; Windows: C:/...
  bool means_contents = false;          // as a source it is copied without its own name
};
ImportPlace place_of(std::string_view text);

struct ImportModule {
  std::string name, path;
  std::vector<std::string> allow{};
  Rules rules{};
  std::vector<std::string> ambiguities{};
};
struct ImportConf {
  std::vector<ImportAnswer> answers;
  std::vector<ImportModule> modules;
  std::string refusal;  // why none of the file can be trusted, if that is so
};
ImportConf read_conf(std::string_view text, const std::string& file, const ImportFiles& files);

// Short names for the rows of both tables.
inline constexpr auto kTaken = Verdict::taken, kNot = Verdict::not_needed,
                      kDiffers = Verdict::differs, kNo = Verdict::unsupported;

}  // namespace syncline
