#pragma once
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// Numbers and tables for people.
namespace syncline {

std::string human_size(std::uint64_t bytes);        // "0 B", "1.5 KiB", "12 MiB"
std::string human_count(std::uint64_t n);           // "12,345"
std::string human_duration(std::uint64_t seconds);  // "5s", "3m 12s", "2h 5m", "4d 3h"
std::string human_rtt(std::uint32_t us);            // "0.4 ms"

// A text table. Each column is as wide as its widest cell; two spaces separate the columns.
class Table {
 public:
  enum class Align : std::uint8_t { left, right };
  struct Column {
    std::string head;
    Align align = Align::left;
  };
  explicit Table(std::vector<Column> columns);
  void row(std::vector<std::string> cells);  // one cell per column; escapes them
  std::string text(std::string_view indent = "") const;

 private:
  std::vector<Column> columns_;
  std::vector<std::vector<std::string>> rows_;
};

inline constexpr auto kLeft = Table::Align::left, kRight = Table::Align::right;

}  // namespace syncline
