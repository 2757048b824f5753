#pragma once
#include <string>
#include <vector>

#include "protocol/error.h"

// Reads and writes the language of cmd.exe, for cwRsync's batch files and what replaces them.
namespace syncline {

// Returns the rsync commands of a batch file, with the variables of its SET lines filled in.
std::vector<std::string> rsync_lines_of_batch(std::string_view text);
// Replaces each item that names a .bat or .cmd file by that file's rsync commands. Fails if such a
// file cannot be read, or has none.
Result<std::vector<std::string>> expand_batch_files(const std::vector<std::string>& clients);

// Returns a path as one quoted argument.
std::string cmd_word(std::string_view path);
// Appends to `commands` what appends `lines` to `file`.
void cmd_append_lines(const std::string& file, const std::vector<std::string>& lines,
                      std::vector<std::string>& commands);

}  // namespace syncline
