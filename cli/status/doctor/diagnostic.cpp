#include "cli/status/doctor/diagnostic.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "protocol/text/text.h"

namespace syncline {

static const char* grade_name(Diagnostic::Grade grade) {
  constexpr const char* kNames[] = {"ok", "note", "bad"};
  return kNames[static_cast<std::size_t>(grade)];
}

std::string render(const Diagnostics& diagnostics) {
  std::size_t width = 0;
  for (const Diagnostic& diagnostic : diagnostics) width = std::max(width, diagnostic.check.size());
  std::string table;
  for (const Diagnostic& diagnostic : diagnostics) {
    table += fmt::format("{:<6}{:<{}}  {}\n", grade_name(diagnostic.grade), diagnostic.check, width,
                         printable(diagnostic.text));
    for (const std::string& cure : diagnostic.cures)
      table += fmt::format("{:<{}}  -> {}\n", "", 6 + width, printable(cure));
  }
  return table;
}

std::string diagnostics_json(const Diagnostics& diagnostics) {
  auto list = nlohmann::json::array();
  for (const Diagnostic& diagnostic : diagnostics) {
    auto cures = nlohmann::json::array();
    for (const std::string& cure : diagnostic.cures) cures.push_back(printable(cure));
    list.push_back({{"grade", grade_name(diagnostic.grade)},
                    {"check", diagnostic.check},
                    {"text", printable(diagnostic.text)},
                    {"cures", cures}});
  }
  return list.dump() + '\n';
}

}  // namespace syncline
