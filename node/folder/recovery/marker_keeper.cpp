#include "node/folder/recovery/marker_keeper.h"

#include <spdlog/spdlog.h>

namespace syncline {

namespace {
// A program that has changed or removed the marker file gets kMarkerRepairDelay to finish, because
// it could fail if the marker were rewritten while it walks the folder. If it keeps deleting files,
// the wait is extended, up to kMaxUnverifiedTime.
constexpr std::chrono::seconds kMarkerRepairDelay{2}, kMaxUnverifiedTime{30};

void log_store(const FolderOptions& options, const std::string& store) {
  if (store.empty())
    spdlog::warn(
        "{}: the history directory is inside its .syncline, which the site's user cannot enter; "
        "see \"What Syncline keeps\" in the manual's folders.md",
        options.path);
  else
    spdlog::info("{}: the history directory is {}", options.path, store);
}
}  // namespace

MarkerKeeper::MarkerKeeper(const FolderContext& context, FolderCondition& condition,
                           std::function<void()> scan)
    : generation_writer(context, [this] { on_altered(); }),
      restores(context),
      context_(context),
      condition_(condition),
      scan_(std::move(scan)),
      timer_(context.scheduler.add_timer([this] { on_timer(); })) {}

Status MarkerKeeper::open(FileSystem& fs) {
  const FolderOptions& options = context_.options;
  restores.on_open(fs);
  if (!options.store_in_state_dir.empty()) {
    if (const Status opened = fs.open_store(options.store_in_state_dir); !opened) return opened;
    if (std::exchange(logged_store_, fs.store_path()) != fs.store_path())
      log_store(options, fs.store_path());
  }
  const bool is_in_order =
      known_generations(context_.index, options.id) &&
      is_marker_intact(context_.index, options.id, read_marker(fs, options.identity));
  return is_in_order ? Status{} : mark_tree_known(context_.index, fs, options);
}

void MarkerKeeper::renew() {
  const auto folder = context_.options.slot->get();
  if (folder && is_in_service(condition_.state) && !condition_.absences_unverified &&
      folder->folder->check_marker())
    (void)overwrite(*folder->fs);  // after an error, the next periodic check tries again
}

Status MarkerKeeper::overwrite(FileSystem& fs) {
  if (const auto found = read_marker(fs, context_.options.identity)) restores.on_marker(*found);
  return mark_tree_known(context_.index, fs, context_.options);
}

void MarkerKeeper::set_state(State state) {
  state_ = state;
  condition_.absences_unverified = state == State::waiting || state == State::scanning;
}

void MarkerKeeper::on_seen(const Marker& marker) {
  const FolderId id = context_.options.id;
  const auto known = known_generations(context_.index, id);
  // `cp -a` restores a backup's marker into the same inode, so an older mtime is suspicious, too.
  // But the node may just have advanced the mtime since `marker` was read. overwrite() therefore
  // reads the marker again before a restore is reported.
  if (!is_marker_intact(context_.index, id, marker) ||
      (known && marker.fingerprint.mtime_ns < known->last_ns))
    on_altered();
}

void MarkerKeeper::on_altered() {
  if (state_ != State::intact) return;
  set_state(State::altered);
  context_.scheduler.set_timer(timer_, context_.scheduler.now() + kMarkerRepairDelay);
}

void MarkerKeeper::on_absence() {
  needs_second_scan_ = state_ == State::scanning;
  if (needs_second_scan_) return;
  const Clock::time_point now = context_.scheduler.now();
  if (state_ != State::waiting) {
    lost_at_ = now;
    if (const auto folder = context_.options.slot->get()) restores.on_marker_missed(*folder->fs);
  }
  set_state(State::waiting);
  context_.scheduler.set_timer(timer_,
                               std::min(now + kMarkerRepairDelay, lost_at_ + kMaxUnverifiedTime));
}

void MarkerKeeper::on_timer() {
  if (state_ == State::waiting) {
    set_state(State::scanning);
    scan_();
  } else if (state_ == State::altered) {
    set_state(State::intact);
    renew();
    context_.tell(Tick{});  // any event makes the daemon commit the index
  }
}

Status MarkerKeeper::on_scans_ended() {
  const auto folder = context_.options.slot->get();
  if (state_ != State::scanning || !folder) return {};
  set_state(State::intact);
  const Status marked = overwrite(*folder->fs);
  if (!marked) return marked;
  restores.on_marker_replaced();
  spdlog::info("{}: a program removed the marker file, so Syncline wrote it again",
               context_.options.path);
  context_.tell(Tick{});
  if (std::exchange(needs_second_scan_, false)) scan_();
  return {};
}

void MarkerKeeper::cancel() { set_state(State::intact); }

}  // namespace syncline
