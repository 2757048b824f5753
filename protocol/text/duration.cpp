#include "protocol/text/duration.h"

#include <cmath>

namespace syncline {
namespace {

constexpr std::uint64_t kLongestDurationMs = 1000 * 365 * kMsPerDay;
constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::string_view kUnitLetters = "abcdefghijklmnopqrstuvwxyz";

struct DurationUnit {
  std::string_view symbol, abbreviation, word;  // the last two also take a plural s
  std::uint64_t ms;
};
constexpr DurationUnit kDurationUnits[] = {
    {"ms", "msec", "millisecond", 1}, {"s", "sec", "second", kMsPerSecond},
    {"m", "min", "minute", 60'000},   {"h", "hr", "hour", 3'600'000},
    {"d", "day", "day", kMsPerDay},   {"w", "wk", "week", 7 * kMsPerDay}};

// Removes the longest start of `text` that has only these characters, and returns it.
std::string_view take_leading(std::string_view& text, std::string_view characters) {
  const std::string_view start = text.substr(0, text.find_first_not_of(characters));
  text.remove_prefix(start.size());
  return start;
}

std::optional<std::uint64_t> unit_ms(std::string_view name) {
  const std::string_view singular = name.ends_with('s') ? name.substr(0, name.size() - 1) : name;
  for (const DurationUnit& unit : kDurationUnits)
    if (name == unit.symbol || singular == unit.abbreviation || singular == unit.word)
      return unit.ms;
  return std::nullopt;
}

// Takes "5", "1.5", or the "a" of "a week".
std::optional<double> take_amount(std::string_view& text) {
  if (text.starts_with("a ") || text.starts_with("an ")) {
    take_leading(text, kUnitLetters);
    return 1;
  }
  const std::string_view whole = take_leading(text, kDecimalDigits);
  if (whole.empty()) return std::nullopt;
  double amount = 0;
  for (const char digit : whole) amount = amount * 10 + (digit - '0');
  if (!text.starts_with('.')) return amount;
  text.remove_prefix(1);
  double weight = 1;
  for (const char digit : take_leading(text, kDecimalDigits)) {
    weight /= 10;
    amount += weight * (digit - '0');
  }
  return weight < 1 ? std::optional(amount) : std::nullopt;
}

}  // namespace

std::optional<std::uint64_t> parse_duration_ms(std::string_view text) {
  double total_ms = 0;
  for (bool is_first = true; is_first || !text.empty(); is_first = false) {
    const auto amount = take_amount(text);
    const bool is_bare = is_first && text.empty();
    take_leading(text, " ");
    const auto unit =
        is_bare ? std::optional(kMsPerSecond) : unit_ms(take_leading(text, kUnitLetters));
    if (!amount || !unit) return std::nullopt;
    total_ms += *amount * static_cast<double>(*unit);
    take_leading(text, " ");
  }
  if (total_ms > static_cast<double>(kLongestDurationMs)) return std::nullopt;
  return static_cast<std::uint64_t>(std::llround(total_ms));
}

}  // namespace syncline
