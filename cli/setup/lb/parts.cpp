#include "cli/setup/lb/parts.h"

#include <fmt/format.h>

#include <cctype>
#include <sstream>

#include "cli/setup/lb/check.h"
#include "cli/setup/lb/template.h"
#include "protocol/text/text.h"

namespace syncline {
namespace {

// The host that health checks through a web server ask for if the site's name is not known. They
// then reach the default site, or with Caddy a block of this name.
constexpr const char* kCheckHost = "syncline-check";

}  // namespace

std::string_view program_name(LbProgram program) {
  return kLbPrograms[static_cast<std::size_t>(program)];
}

// The dot is the only character of a valid prefix that regular expressions treat specially.
std::string prefix_regex(std::string_view uri) {
  std::string out;
  for (const char c : uri) out += c == '.' ? "[.]" : std::string(1, c);
  return out;
}

std::string percent_encoded(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    out += std::isalnum(byte) || c == '-' || c == '_' ? std::string(1, c)
                                                      : fmt::format("%{:02X}", byte);
  }
  return out;
}

LbValues common_values(const LbOptions& o) {
  return {{"site", o.site},
          {"check_host", o.site.empty() ? kCheckHost : o.site},
          {"ready_path", kLbReadyPath},
          {"healthy_path", kLbHealthyPath}};
}

std::vector<std::string> guessed_prefix_notes(const LbOptions& o) {
  std::vector<std::string> notes;
  for (const LbFolder& folder : o.folders) {
    if (!folder.uri_is_guess) continue;
    notes.push_back(
        fmt::format("Assumed: the site serves {}/a.jpg as {}a.jpg", folder.path, folder.uri));
    notes.push_back(fmt::format("If it does not, add: --uri {}",
                                shell_word(printable(folder.name) + "=/prefix/")));
  }
  return notes;
}

std::optional<LbPart> make_part(std::string_view program, std::string_view name,
                                std::string_view machine, const LbValues& values) {
  const auto text = render_template(fmt::format("{}-{}", program, name), values);
  if (!text) return std::nullopt;
  LbPart part;
  part.name = name;
  part.title = fmt::format("{} ({})", machine, program);
  std::istringstream lines(*text);
  std::getline(lines, part.file);
  for (std::string line; std::getline(lines, line) && line != "---";) part.notes.push_back(line);
  std::getline(lines, part.text, '\0');
  return part;
}

}  // namespace syncline
