#pragma once
#include <vector>

#include "node/folder/context/folder_context.h"
#include "storage/watch/removals.h"

namespace syncline {

// Passes the watcher's events of one folder on to the replica, with what only the disk can tell:
// the size of a file, the time of a removal, and the spelling of a name. Use it on the event loop's
// thread. `context` must outlive this.
class EventForwarder {
 public:
  explicit EventForwarder(const FolderContext& context) : context_(context) {}

  // Collects an event until send().
  void add(WatchEvent event) { events_.push_back(std::move(event)); }
  // Tells the replica of the collected events. Costs one stat for each new or closed file.
  void send();
  // To be called when the replica has taken all queued events.
  void on_taken() { untaken_ = 0; }

  // Returns the times at which the watcher reported removals. A scan may use the result on its own
  // thread, even after this object is gone.
  std::shared_ptr<const Removals> removals() const { return removals_; }
  // Forgets the removals that have surely been published. To be called now and then, between scans.
  void forget_old_removals();
  void forget_removals() { removals_->forget_all(); }
  // Put the removals into the index, and take them out again, so that the first scan after a
  // restart or a pause does not take the unpublished ones for a lost disk.
  void save_removals();
  void load_removals(FileSystem& disk);

 private:
  void forget_removals_until(std::uint64_t ms);
  void complete(const OpenFolder& folder, std::vector<WatchEvent>& events);

  const FolderContext& context_;
  const std::shared_ptr<Removals> removals_ = std::make_shared<Removals>();
  std::vector<WatchEvent> events_;
  // The number of events that were sent, but that the replica has not taken yet. It is limited,
  // because events pile up while the index cannot be written.
  std::size_t untaken_ = 0;
};

}  // namespace syncline
