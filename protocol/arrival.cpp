#include "protocol/arrival.h"

#include "protocol/extension_field.h"
#include "protocol/limits.h"

namespace syncline {

constexpr std::uint64_t kFoundTag = 4;  // in Record::extensions

std::optional<std::uint64_t> found_ms(const Record& record) {
  const auto ms = number_field(record, kFoundTag);
  return ms <= Hlc::kMaxMs ? ms : std::nullopt;
}

std::uint64_t arrival_ms(const Record& record, std::uint64_t now_ms) {
  const std::uint64_t found = found_ms(record).value_or(0);
  return std::max(record.hlc.ms(), found <= now_ms + limits::clock_ahead_ms ? found : 0);
}

void set_found_ms(Record& record, std::optional<std::uint64_t> ms) {
  set_number_field(record, kFoundTag, ms);
}

}  // namespace syncline
