#include "node/folder/stamper.h"

#include "protocol/rule.h"

namespace syncline {

namespace {
constexpr std::chrono::milliseconds kStampPause{50};  // a burst shares its stamps
constexpr std::chrono::seconds kQuietBeforeLastStamp{1}, kPromptStampPause{1};
}  // namespace

Stamper::Stamper(const FolderContext& context, std::function<void()> altered)
    : context_(context),
      altered_(std::move(altered)),
      timer_(context.scheduler.add_timer([this] { stamp(); })),
      quiet_timer_(context.scheduler.add_timer([this] { on_quiet(); })) {}

void Stamper::on_change() {
  is_catching_up_ = false;
  order_stamp();
}

void Stamper::before_commit() {
  if (state_ != State::due || is_catching_up_) return;
  const auto stamp = CommittedStamp::take(context_.index, context_.options.id);
  if (!stamp) return;
  const Clock::time_point now = context_.scheduler.now();
  if (!RULE(first_change_is_stamped_at_once, now >= std::max(not_before_, prompt_not_before_)))
    return;
  prompt_not_before_ = now + kPromptStampPause;
  const FolderOptions& options = context_.options;
  const auto folder = options.slot->get();
  if (!folder) return;
  // The worker's stamp follows all the same, and deals with a failure.
  if (const auto marker = stamp_marker(*folder->fs, options, *stamp))
    record_stamp(context_.index, options.id, *marker, stamp->ns(), folder->fs->now_ns());
}

// A backup may have been made between two changes of one second.
void Stamper::on_quiet() {
  if (state_ != State::idle) return;
  skip_to_next_second(context_.index, context_.options.id);
  context_.tell(Tick{});  // commits the index, before the marker can show that stamp
  not_before_ = context_.scheduler.now() + kStampPause;
  is_catching_up_ = true;
  order_stamp();
}

void Stamper::order_stamp() {
  if (state_ == State::running) state_ = State::running_and_due;
  if (!RULE(change_is_stamped, state_ == State::idle)) return;
  state_ = State::due;
  context_.scheduler.set_timer(timer_, std::max(context_.scheduler.now(), not_before_));
}

void Stamper::stamp() {
  const FolderOptions& options = context_.options;
  const auto folder = options.slot->get();
  const auto stamp = CommittedStamp::take(context_.index, options.id);
  if (folder && !stamp && known_stamps(context_.index, options.id))
    return context_.scheduler.set_timer(timer_, context_.scheduler.now() + kStampPause);
  state_ = folder && stamp ? State::running : State::idle;
  if (state_ == State::idle) return;
  context_.scheduler.run(
      std::string(kOwnDirectory), Priority::awaited,
      [folder, options, stamp] { return stamp_marker(*folder->fs, options, *stamp); },
      [this, folder, stamp](const Result<Marker>& marker) {
        on_stamped(stamp->before(), marker, folder->fs->now_ns());
      });
}

void Stamper::on_stamped(const Stamps& before, const Result<Marker>& marker, std::int64_t now_ns) {
  const FolderId id = context_.options.id;
  bool again = std::exchange(state_, State::idle) == State::running_and_due;
  not_before_ = context_.scheduler.now() + kStampPause;
  if (known_stamps(context_.index, id) != before) {
    again = true;  // the marker was renewed meanwhile
  } else if (marker) {
    again |= !record_stamp(context_.index, id, *marker, before.next_ns, now_ns);
    context_.tell(Tick{});  // commits the index
  } else if (marker.error().code == Error::Code::exists) {
    altered_();
  }
  if (again) return on_change();
  if (!is_catching_up_)
    context_.scheduler.set_timer(quiet_timer_, context_.scheduler.now() + kQuietBeforeLastStamp);
  // A stamp is chosen at the change before it. rsync would not restore the marker of a backup from
  // between the two, if that has the same second.
  const bool lags = marker && before.next_ns / to_ns(kRsyncTime) < now_ns / to_ns(kRsyncTime);
  if (lags && !std::exchange(is_catching_up_, true)) order_stamp();
}

}  // namespace syncline
