#include "cli/status/doctor/finding.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "protocol/control/text.h"

namespace syncline {

static const char* grade_name(Finding::Grade grade) {
  constexpr const char* kNames[] = {"ok", "note", "bad"};
  return kNames[static_cast<std::size_t>(grade)];
}

std::string render(const Findings& findings) {
  std::size_t width = 0;
  for (const Finding& finding : findings) width = std::max(width, finding.check.size());
  std::string table;
  for (const Finding& finding : findings) {
    table += fmt::format("{:<6}{:<{}}  {}\n", grade_name(finding.grade), finding.check, width,
                         printable(finding.text));
    for (const std::string& cure : finding.cures)
      table += fmt::format("{:<{}}  -> {}\n", "", 6 + width, printable(cure));
  }
  return table;
}

std::string findings_json(const Findings& findings) {
  auto list = nlohmann::json::array();
  for (const Finding& finding : findings) {
    auto cures = nlohmann::json::array();
    for (const std::string& cure : finding.cures) cures.push_back(printable(cure));
    list.push_back({{"grade", grade_name(finding.grade)},
                    {"check", finding.check},
                    {"text", printable(finding.text)},
                    {"cures", cures}});
  }
  return list.dump() + '\n';
}

}  // namespace syncline
