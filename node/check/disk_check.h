#pragma once
#include <string>
#include <vector>

#include "protocol/error.h"

// For `syncline doctor`: tries what a disk and its system do, through the node's own code.
namespace syncline {

struct CheckDiagnostic {
  // `note`: Syncline works, with the restriction that the answer names. `bad`: it does not work.
  enum class Grade { ok, note, bad };
  std::string question;
  Grade grade = Grade::ok;
  std::string answer;
};

// Works in a new directory inside `folder`, and removes it again. In a synced folder that directory
// is below .syncline. Blocks for about a second. Fails if the directory cannot be made.
Result<std::vector<CheckDiagnostic>> check_disk(const std::string& folder);

// Returns a JSON array. Names neither the machine nor any file of the folder.
std::string json_text(const std::vector<CheckDiagnostic>& diagnostics);

}  // namespace syncline
