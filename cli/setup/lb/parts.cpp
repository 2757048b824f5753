#include "cli/setup/lb/parts.h"

#include <fmt/format.h>

#include <sstream>

#include "cli/setup/lb/check.h"
#include "cli/setup/lb/template.h"

namespace syncline {
namespace {

// The host that health checks ask for if the site's name is not known. The app servers' lines give
// the site this name. A longer one would not fit nginx's smallest server_names_hash_bucket_size.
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

LbValues common_values(const LbOptions& o, bool explain) {
  return {
      {"site", o.site},
      {"check_host", o.site.empty() ? kCheckHost : o.site},
      {"ready_path", "/syncline-readyz"},
      {"healthy_path", kLbHealthyPath},
      {"explain", explain},
      {"why_pin", "every server may take an upload"},
      {"why_affinity", "a visitor may move to another server at any time"},
      {"why_check", "a server gets requests only while it is ready"},
      {"replaces_rsync",
       "replaces `* * * * * rsync -az app1::uploads/ ...`: Syncline sends each upload at once"}};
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
