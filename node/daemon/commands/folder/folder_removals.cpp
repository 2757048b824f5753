#include "node/daemon/commands/folder/folder_removals.h"

#include <fmt/format.h>

#include "node/daemon/folders/unpublished.h"

namespace syncline {

constexpr std::chrono::seconds kRemovalConfirmationTimeout{10};

static std::unexpected<Error> removal_refusal(const std::string& name, const std::string& why) {
  return fail(Error::Code::refused,
              fmt::format("{} was not removed, because some of its files may exist only on this "
                          "server: {}; see `syncline status` and try again, or add --force",
                          name, why));
}

// The index remembers every folder that was removed, so removing one that was never here is enough.
Result<ControlReply> FolderRemovals::decline(const std::string& name, const Error& unknown) {
  const FolderId id = folders_.latest_generation(name).id;
  if (!folders_.has_record(id) || folders_.find(id)) return std::unexpected(unknown);
  folders_.decline(id);
  return FolderReply{name, "", false};
}

void FolderRemovals::remove(const FolderRemoveRequest& request, ControlAnswer answer) {
  const auto found = folders_.named(request.name);
  if (!found) return answer(decline(request.name, found.error()));
  const bool is_refused_anyway = !folders_.has_several();
  if (request.force || is_refused_anyway) return folders_.remove(request, std::move(answer));
  if (waiting_) return answer(fail(Error::Code::busy, "a folder is being removed; try again"));
  const WaitGoal goal{
      .who = WaitGoal::Who::count, .count = 1, .whole_folder = true, .needs_other_copy = true};
  const auto wait = driver_.replica().start_wait((*found)->id(), "", goal, current_time());
  if (!wait) return answer(removal_refusal(request.name, wait.error().message));
  waiting_ = {request.name, *wait, Clock::now() + kRemovalConfirmationTimeout, std::move(answer)};
  alarm_.set(waiting_->deadline);
  driver_.post(Tick{});
}

Status FolderRemovals::check_copy(const LocalFolder& folder, const WaitView& view) const {
  if (!view.refusal.empty()) return fail(Error::Code::refused, view.refusal);
  const IndexCounts counts = driver_.index().counts(folder.id());
  const bool is_empty = view.over && counts.files + counts.symlinks + counts.open_conflicts == 0;
  if (!view.done && !is_empty)
    return fail(Error::Code::refused, view.over ? "no other connected server has them all"
                                                : "no other server has confirmed them yet");
  return check_published(folder, "", driver_, Promise::hand_over);
}

void FolderRemovals::poll() {
  if (!waiting_) return;
  const WaitView view = driver_.replica().wait_state(waiting_->wait);
  if (!view.over && Clock::now() < waiting_->deadline) return alarm_.set(waiting_->deadline);
  Waiting ended = *std::exchange(waiting_, std::nullopt);
  driver_.replica().end_wait(ended.wait);
  const auto folder = folders_.named(ended.name);
  if (!folder) return ended.answer(std::unexpected(folder.error()));
  if (const Status copied = check_copy(**folder, view); !copied)
    return ended.answer(removal_refusal(ended.name, copied.error().message));
  folders_.remove({ended.name}, std::move(ended.answer));
}

}  // namespace syncline
