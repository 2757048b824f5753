#pragma once
#include <span>
#include <string>
#include <string_view>

#include "cli/import/import.h"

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

// The field of ImportFolder that a parameter of rsyncd.conf sets.
enum class ConfEffect : std::uint8_t { none, path, allow, address };

struct ConfParameter {
  const char* name;  // in lower case, single blanks
  bool shows_value;
  Verdict verdict;
  ConfEffect effect;
  const char* text;
};
std::span<const ConfParameter> conf_parameters();
const ConfParameter* conf_parameter(std::string_view name);  // case and white space do not count

// The lines of .synclineignore that an option or a parameter translates to; often none.
struct ImportRules {
  std::vector<std::string> rules;
  std::string problem;  // why a rule cannot be translated; empty if all can
};
ImportRules rules_of_option(std::string_view name, std::string_view value);
ImportRules rules_of_parameter(std::string_view name, std::string_view value);

// One parsed rsync command line.
struct ImportClient {
  std::vector<ImportAnswer> answers;
  std::vector<std::string> sources;  // positional, without user names and passwords
  std::string destination;
  std::vector<std::string> rules;  // of .synclineignore
  ImportSettings settings;
  bool fsync = false;
};
ImportClient read_client(std::string_view line, const std::string& where);

// Splits a line into words much as a shell or cmd.exe does. A backslash escapes only a space or a
// quote, so that Windows paths stay whole.
std::vector<std::string> split_words(std::string_view line);

// One side of a client's copy.
struct ImportPlace {
  bool remote = false;
  std::string module;  // host::module or rsync://host/module
  std::string path;    // local or over ssh; a Windows one as C:\...
  bool windows = false;
};
ImportPlace place_of(std::string_view text);

struct ImportConf {
  std::vector<ImportAnswer> answers;
  std::vector<ImportFolder> folders;  // one per module
};
ImportConf read_conf(std::string_view text, const std::string& file);

// Short names for the rows of both tables.
inline constexpr auto kTaken = Verdict::taken, kNot = Verdict::not_needed,
                      kNo = Verdict::unsupported;

}  // namespace syncline
