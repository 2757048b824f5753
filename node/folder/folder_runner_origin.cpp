// A tree that is not the one the index speaks of: a backup that was put back, a snapshot, a copy on
// another disk.
#include <spdlog/spdlog.h>

#include "node/folder/folder_runner.h"
#include "protocol/codec.h"

namespace syncline {

static constexpr std::chrono::milliseconds kForgetAgain{100};

static std::string tree_name(FolderId folder) { return "tree/" + std::to_string(folder); }

static std::optional<Fingerprint> known_tree(const Index& index, FolderId folder) {
  const auto value = index.meta(tree_name(folder));
  if (!value || value->empty()) return std::nullopt;
  Reader r(*value);
  Fingerprint print;
  print.inode = r.u64(), print.mtime_ns = static_cast<std::int64_t>(r.u64());
  return r.done() ? std::optional(print) : std::nullopt;
}

static void put_tree(Index& index, FolderId folder, const Fingerprint& print) {
  Writer w;
  w.u64(print.inode), w.u64(static_cast<std::uint64_t>(print.mtime_ns));
  index.put_meta(tree_name(folder), w.data());
}

// What is older there than in the index nobody has written since, and what is missing nobody has
// deleted. (A loss of power may have taken the marker's last time, too.)
bool FolderRunner::is_replaced(Folder& folder) const {
  const auto known = known_tree(index_, options_.id);
  const auto now = folder.marker_print();
  return known && now &&
         (now->inode != known->inode ||
          (now->mtime_ns < known->mtime_ns && !index_.after_power_loss()));
}

// The file comes first, as a younger one than the index knows is no copy.
void FolderRunner::remember_tree() {
  const auto folder = open();
  if (!folder) return;
  const auto print =
      folder->folder->renew_marker(known_tree(index_, options_.id).value_or(Fingerprint{}));
  if (print) put_tree(index_, options_.id, *print);
}

void FolderRunner::cannot_sync(const std::string& why) {
  if (!options_.slot->get()) return;
  put_tree(index_, options_.id, Fingerprint{});  // the marker of no tree
  look_away();
  options_.slot->put(nullptr);
  if (paused_) spdlog::warn("{} has been closed: {}", options_.path, why);
  stop(why);
  tell_(Tick{});  // commits
}

bool FolderRunner::is_unsynced() const {
  const auto known = known_tree(index_, options_.id);
  return known && known->inode == 0;
}

// The kernel tells an error once: only what is written now shows whether the disk is well again.
void FolderRunner::try_disk(std::shared_ptr<OpenFolder> opened) {
  forgetting_ = true;
  executor_.run("", true,
                [&loop = loop_, alive = std::weak_ptr(self_), opened = std::move(opened)] {
                  const Status synced = opened->folder->renew_marker({}).and_then(
                      [&](const Fingerprint&) { return opened->folder->sync(); });
                  loop.post([alive, synced] {
                    const auto self = alive.lock();
                    if (!self || !*self) return;
                    (*self)->forgetting_ = false;
                    if (!synced) return (*self)->stop(synced.error().message);
                    if (!(*self)->paused_) (*self)->forget_disk("");
                  });
                });
}

// Then the folder is what a new member brings along. In slices, each with a commit of its own.
void FolderRunner::forget_disk(const std::string& after) {
  if (after.empty())
    spdlog::warn("{} was {}: what is older in it than in the cluster gives way", options_.path,
                 is_unsynced() ? "not synced" : "replaced by a copy or a backup");
  const std::string last = options_.forget_disk(after);
  forgetting_ = !last.empty();
  if (!forgetting_) index_.put_meta(tree_name(options_.id), "");
  tell_(Tick{});
  loop_.post([alive = std::weak_ptr(self_), last] {
    const auto self = alive.lock();
    if (!self || !*self) return;
    FolderRunner& runner = **self;
    if (runner.forgetting_ && runner.options_.is_held_up()) {
      runner.forgotten_ = last;
      return runner.periodic_.set(Clock::now() + kForgetAgain);
    }
    if (runner.forgetting_) return runner.forget_disk(last);
    if (runner.paused_) return;
    if (!runner.stopped_.empty()) {  // nothing is known to be there that could be missing
      runner.stopped_.clear();
      runner.resuming_ = false;
      runner.tell_(FolderStopped{runner.options_.id, ""});
    }
    runner.try_open();
  });
}

}  // namespace syncline
