#pragma once
#include <functional>
#include <list>
#include <set>

#include "node/replica/observer/publisher.h"
#include "node/replica/peers/log_sender.h"

namespace syncline::core {

// Publishes the deletion of everything below a directory that is gone, or that something else has
// replaced. A large directory takes many *slices*, one for each tick, so that neither a step of the
// event loop nor a batch of the index grows with its size.
//
// All slices have the date of the first, so the result is that of a single step. The caller keeps
// the claim on the directory meanwhile (see PathTable::begin_removing()), and deletes the directory
// itself last. Nothing is saved for a crash: every slice leaves a tree whose directories all exist,
// and the next scan finds the rest missing. Not thread-safe.
class DirectoryRemovals {
 public:
  // Gets the time at which the directory itself has to be deleted.
  using OnEmptied = std::function<void(const RemovalTime&)>;

  // The three arguments must outlive this object.
  DirectoryRemovals(FolderScope& folder, Publisher& publisher, const LogSender& sender)
      : folder_(folder), publisher_(publisher), sender_(sender) {}

  // Returns true if the whole removal has been published. Otherwise tick() goes on with it, and
  // calls the function that `make_callback` returns after the last slice.
  [[nodiscard]] bool begin(const std::string& directory, const RemovalTime& time,
                           const std::function<OnEmptied()>& make_callback);
  void tick();
  // Returns the monotonic time of the next slice, or kNever.
  std::uint64_t next_tick_ms() const;

 private:
  struct Removal {
    std::string directory;
    RemovalTime time;
    OnEmptied on_emptied{};
    std::string cursor{};  // the last entry that has been listed
    bool is_listed = false;
    // The directories and access rules that wait for entries which may not be listed yet.
    std::set<std::string> open{};
    std::vector<std::string> ready{};  // the paths that may be deleted, from the back
  };

  bool advance(Removal& removal, std::size_t& budget);
  std::size_t list(Removal& removal, std::size_t limit);

  FolderScope& folder_;
  Publisher& publisher_;
  const LogSender& sender_;
  std::list<Removal> unfinished_;  // they take turns, so that a small one does not wait for long
  // How many more paths begin() may delete before the next tick. Many small directories that go at
  // once are as much work as a large one.
  std::size_t prompt_budget_ = folder_.env.options.queues.removed_at_once;
  std::uint64_t last_slice_ms_ = 0;
};

}  // namespace syncline::core
