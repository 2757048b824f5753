#include "node/daemon/commands/folder/folder_commands.h"

#include <fmt/format.h>

#include "node/daemon/folders/unpublished.h"

namespace syncline {

constexpr std::chrono::seconds kRemovalConfirmationTimeout{10};

// The index remembers every folder that was removed, so removing one that was never here is enough.
Result<ControlReply> FolderCommands::decline(const std::string& name, const Error& unknown) {
  const FolderId id = folders_.latest_generation(name).id;
  if (!folders_.has_record(id) || folders_.find(id)) return std::unexpected(unknown);
  folders_.decline(id);
  return FolderReply{name, "", false};
}

Async<Status> FolderCommands::await_other_copy(FolderId folder) {
  WaitGroup waits = new_waits();
  waits.add(
      folder, "",
      {.who = WaitGoal::Who::count, .count = 1, .whole_folder = true, .needs_other_copy = true});
  co_await work_.until([&] { return waits.poll(current_time()); }, kRemovalConfirmationTimeout);
  const WaitView& view = waits.waits().front().view;
  if (!view.refusal.empty()) co_return fail(Error::Code::refused, view.refusal);
  const IndexCounts counts = driver_.index().counts(folder);
  const bool is_empty = view.over && counts.files + counts.symlinks + counts.open_conflicts == 0;
  if (view.done || is_empty) co_return {};
  co_return fail(Error::Code::refused, view.over ? "no other connected server has them all"
                                                 : "no other server has confirmed them yet");
}

AsyncReply FolderCommands::remove(FolderRemoveRequest request) {
  auto folder = folders_.named(request.name);
  if (!folder) co_return decline(request.name, folder.error());
  const bool is_refused_anyway = !folders_.has_several();
  if (!request.force && !is_refused_anyway) {
    if (std::exchange(is_removing_, true))
      co_return fail(Error::Code::busy, "a folder is being removed; try again");
    Status copied = co_await await_other_copy((*folder)->id());
    is_removing_ = false;
    folder = folders_.named(request.name);
    if (!folder) co_return std::unexpected(folder.error());
    if (copied) copied = check_published(**folder, "", driver_, Promise::hand_over);
    if (!copied)
      co_return fail(
          Error::Code::refused,
          fmt::format("{} was not removed, because some of its files may exist only on this "
                      "server: {}; see `syncline status` and try again, or add --force",
                      request.name, copied.error().message));
  }
  co_return co_await called_back<Result<ControlReply>>(
      [&](auto done) { folders_.remove(request, done); });
}

}  // namespace syncline
