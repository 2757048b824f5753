#pragma once
#include <cstdint>
#include <string>
#include <vector>

namespace syncline {

// One line of `syncline doctor`. Its texts may hold any bytes: they are escaped when printed.
struct Diagnostic {
  // `note`: Syncline works, but somebody should read this. `bad`: something does not work.
  enum class Grade : std::uint8_t { ok, note, bad };
  Grade grade = Grade::ok;
  std::string check;  // what was examined, in a few words
  std::string text;
  std::vector<std::string> cures{};  // what to type or do, in this order
};
using Diagnostics = std::vector<Diagnostic>;

// Return a table, and a JSON array. Both end with a newline.
std::string render(const Diagnostics& diagnostics);
std::string diagnostics_json(const Diagnostics& diagnostics);

}  // namespace syncline
