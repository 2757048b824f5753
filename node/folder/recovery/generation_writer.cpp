#include "node/folder/recovery/generation_writer.h"

#include "protocol/rule.h"

namespace syncline {

namespace {
// The least time between two advances of the generation (the mtime of the folder's marker file), so
// that a burst of changes does not cause a write for each.
constexpr std::chrono::milliseconds kAdvancePause{50};
constexpr std::chrono::seconds kQuietBeforeLastAdvance{1}, kPromptAdvancePause{1};
}  // namespace

GenerationWriter::GenerationWriter(const FolderContext& context, std::function<void()> altered)
    : context_(context),
      altered_(std::move(altered)),
      timer_(context.scheduler.add_timer([this] { advance(); })),
      quiet_timer_(context.scheduler.add_timer([this] { on_quiet(); })) {}

void GenerationWriter::on_change() {
  is_catching_up_ = false;
  order_advance();
}

void GenerationWriter::before_commit() {
  if (state_ != State::due || is_catching_up_) return;
  const auto generation = CommittedGeneration::take(context_.index, context_.options.id);
  if (!generation) return;
  const Clock::time_point now = context_.scheduler.now();
  // The first change after a quiet time does not wait for a worker. If the node died before the
  // worker ran, a snapshot from before that change could not be told from the current folder.
  if (!RULE(first_change_advances_at_once, now >= std::max(not_before_, prompt_not_before_)))
    return;
  prompt_not_before_ = now + kPromptAdvancePause;
  const FolderOptions& options = context_.options;
  const auto folder = options.slot->get();
  if (!folder) return;
  // An error can be ignored here, because the advance on the worker still follows, and handles it.
  if (const auto marker = advance_marker(*folder->fs, options, *generation))
    record_generation(context_.index, options.id, *marker, generation->ns(), folder->fs->now_ns());
}

// Once the changes have ceased, moves the generation to the next second. A backup may have been
// made between two changes in one second, and rsync, which compares whole seconds, would not
// restore its marker.
void GenerationWriter::on_quiet() {
  if (state_ != State::idle) return;
  skip_to_next_second(context_.index, context_.options.id);
  context_.tell(Tick{});  // commits the index, which must know a generation before it is used
  not_before_ = context_.scheduler.now() + kAdvancePause;
  is_catching_up_ = true;
  order_advance();
}

void GenerationWriter::order_advance() {
  if (state_ == State::running) state_ = State::running_and_due;
  // Every change needs an advance, so that earlier backups are recognised. One that is due already
  // covers this change, too.
  if (!RULE(change_advances_generation, state_ == State::idle)) return;
  state_ = State::due;
  context_.scheduler.set_timer(timer_, std::max(context_.scheduler.now(), not_before_));
}

void GenerationWriter::advance() {
  const FolderOptions& options = context_.options;
  const auto folder = options.slot->get();
  const auto generation = CommittedGeneration::take(context_.index, options.id);
  if (folder && !generation && known_generations(context_.index, options.id))
    return context_.scheduler.set_timer(timer_, context_.scheduler.now() + kAdvancePause);
  state_ = folder && generation ? State::running : State::idle;
  if (state_ == State::idle) return;
  context_.scheduler.run(
      std::string(kOwnDirectory), Priority::awaited,
      [folder, options, generation] { return advance_marker(*folder->fs, options, *generation); },
      [this, folder, generation](const Result<Marker>& marker) {
        on_advanced(generation->before(), marker, folder->fs->now_ns());
      });
}

void GenerationWriter::on_advanced(const Generations& before, const Result<Marker>& marker,
                                   std::int64_t now_ns) {
  const FolderId id = context_.options.id;
  bool again = std::exchange(state_, State::idle) == State::running_and_due;
  not_before_ = context_.scheduler.now() + kAdvancePause;
  if (known_generations(context_.index, id) != before) {
    again = true;  // the loop thread has set another generation meanwhile
  } else if (marker) {
    again |= !record_generation(context_.index, id, *marker, before.next_ns, now_ns);
    context_.tell(Tick{});  // any event makes the daemon commit the index
  } else if (marker.error().code == Error::Code::exists) {
    altered_();
  }
  if (again) return on_change();
  if (!is_catching_up_)
    context_.scheduler.set_timer(quiet_timer_, context_.scheduler.now() + kQuietBeforeLastAdvance);
  // Each generation is chosen in advance, so the one just written dates from the previous change.
  // It may then lie in the same second as the marker of a backup made since, which rsync would not
  // restore. So advance once more, to the present.
  const bool lags = marker && before.next_ns / to_ns(kRsyncTime) < now_ns / to_ns(kRsyncTime);
  if (lags && !std::exchange(is_catching_up_, true)) order_advance();
}

}  // namespace syncline
