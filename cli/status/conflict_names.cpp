#include "cli/status/conflict_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "cli/table.h"
#include "cli/typed_paths.h"
#include "protocol/limits.h"
#include "protocol/text/native_path.h"

namespace syncline {
namespace {

bool may_be_conflict_id(const std::string& word) {
  return word.size() <= kConflictIdDigits &&
         word.find_first_not_of("0123456789abcdef") == std::string::npos;
}

bool exists_here(const std::filesystem::path& path) {
  std::error_code error;
  return std::filesystem::exists(path, error);
}

// The node does not know a path that is ignored, or has just been made.
bool exists_in_a_folder(const Context& context, const std::string& path) {
  const StatusReply status = ask(context.home, StatusRequest{}).value_or(StatusReply{});
  return std::ranges::any_of(status.folders, [&](const FolderStatus& folder) {
    return exists_here(std::filesystem::path(folder.path) / path);  // an absolute `path` wins
  });
}

}  // namespace

Result<ConflictChoice> read_conflict_names(const Context& context, const std::string& folder,
                                           const std::vector<std::string>& words) {
  constexpr std::size_t kOtherFieldsBytes = 1024;
  TypedPaths paths(context, folder);
  ConflictChoice choice{.folder = folder};
  for (const std::string& word : words) {
    ConflictName& name = choice.names.emplace_back();
    name.path = with_slashes(word);
    if (may_be_conflict_id(word)) name.id = word;
    // Scripts pass whole IDs, which so need no further request.
    const bool is_whole_id = name.id.size() == kConflictIdDigits;
    if (is_whole_id && !exists_here(word)) continue;
    if (const Status read = paths.resolve_pattern(name.path); !read)
      return std::unexpected(read.error());
    if (!is_whole_id && !name.id.empty() && exists_in_a_folder(context, name.path)) name.id.clear();
  }
  const std::size_t bytes = encode_request(ConflictDropRequest{"", choice}).size();
  if (words.size() <= limits::conflict_names &&
      bytes + kOtherFieldsBytes <= limits::control_line_bytes)
    return choice;
  return fail(
      Error::Code::invalid,
      fmt::format("one command takes at most {} conflicts or {} of paths; name a directory "
                  "or a quoted pattern instead",
                  human_count(limits::conflict_names), human_size(limits::control_line_bytes)));
}

}  // namespace syncline
