#pragma once
#include "node/folder/recovery/generations.h"

namespace syncline {

// Advances the *generation* of an open folder after each change of its files. The generation is the
// mtime of the folder's *marker* file, .syncline/folder, by which a restored backup is recognised
// (generations.h). Workers do most of these writes, so that a busy disk does not block the event
// loop. Use it on the loop thread.
class GenerationWriter {
 public:
  // Calls `altered` if it finds that another program has replaced the marker or changed its mtime.
  GenerationWriter(const FolderContext& context, std::function<void()> altered);

  // Has a worker advance the generation soon. Does not call the index, so an IndexListener may use
  // it.
  void on_change();
  // If an advance is due, does it on this thread, but at most once a second. So the first change
  // after a snapshot is never committed without a new generation, however soon the machine dies.
  void before_commit();
  bool is_idle() const { return state_ == State::idle; }

 private:
  enum class State : std::uint8_t { idle, due, running, running_and_due };
  void order_advance();
  void on_quiet();
  void advance();
  void on_advanced(const Generations& before, const Result<Marker>& marker, std::int64_t now_ns);

  const FolderContext& context_;
  const std::function<void()> altered_;
  const WorkScheduler::Timer timer_, quiet_timer_;
  State state_ = State::idle;
  Clock::time_point not_before_{}, prompt_not_before_{};
  // The latest advance was not caused by a change, but only moves the generation to a later second.
  bool is_catching_up_ = false;
};

// Calls `changed` whenever the index records a change of what is on a folder's disk. `changed` must
// not call the index.
class DiskChanges final : public IndexListener {
 public:
  explicit DiskChanges(std::function<void(FolderId)> changed) : changed_(std::move(changed)) {}

  void on_entry(FolderId folder, std::string_view, const PathEntry& was,
                const PathEntry& is) override {
    if (was.disk != is.disk) changed_(folder);
  }

 private:
  const std::function<void(FolderId)> changed_;
};

}  // namespace syncline
