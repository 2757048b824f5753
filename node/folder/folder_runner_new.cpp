// New files, which come by the hundred: a worker looks at several of them in one go, and the loop
// at their directories.
#include <algorithm>
#include <iterator>

#include "node/folder/folder_runner.h"

namespace syncline {

constexpr std::size_t kTogether = 16;

// (Looks of one path keep their order only where each goes by itself: no other may be under way.)
bool FolderRunner::is_new(const Look& look) const {
  return look.moved_from.empty() && !latest_looks_.contains(look.path) && !options_.recovering() &&
         !known_at(look.path).present();
}

// On this thread: a worker might tell of it after others have told of files that are in it, and all
// servers would make it for those, before they know what else there is. False: it is a look like
// others.
bool FolderRunner::look_at_new_directory(const Look& look) {
  const auto folder = open();
  if (!folder || !stopped_.empty() || latest_looks_.contains_above(look.path)) return false;
  const std::uint64_t as_of = options_.looks_as_of();
  auto seen = folder->folder->observe_directory(look.path);
  if (!seen) return false;
  seen->unordered = true;
  observed(look, Why::noticed, *std::move(seen), as_of);
  return true;
}

void FolderRunner::look_at_new(std::vector<Look> looks) {
  const auto folder = open();
  if (!folder || !stopped_.empty() || looks.size() < 2) {
    for (Look& look : looks) dispatch(std::move(look), Why::noticed);
    return;
  }
  struct Together {  // made and destroyed on this thread
    std::shared_ptr<OpenFolder> folder;
    std::uint64_t as_of, subtree_scans;
    std::vector<Look> looks{};
    std::vector<std::uint64_t> numbers{};
    std::vector<std::optional<Observation>> seen{};
  };
  const auto tell = [](FolderRunner& self, Together& t) {
    self.in_flight_ -= t.looks.size();
    for (std::size_t i = 0; i < t.looks.size(); ++i) {
      Look& look = t.looks[i];
      if (!self.latest_looks_.end(look.path, t.numbers[i])) continue;
      if (!t.seen[i] || t.subtree_scans != self.subtree_scans_) {
        self.dispatch(std::move(look), Why::noticed);
        continue;
      }
      t.seen[i]->written = look.written;
      t.seen[i]->unordered = true;
      self.observed(look, Why::noticed, *std::move(t.seen[i]), t.as_of);
    }
    self.pump();
    self.after_scan();
  };
  for (auto first = looks.begin(); first != looks.end();) {
    const auto last = first + std::min<std::ptrdiff_t>(kTogether, looks.end() - first);
    auto together =
        std::make_shared<Together>(Together{folder, options_.looks_as_of(), subtree_scans_});
    std::move(first, last, std::back_inserter(together->looks));
    first = last;
    for (const Look& look : together->looks)
      together->numbers.push_back(latest_looks_.begin(look.path));
    in_flight_ += together->looks.size();
    executor_.run("", false,
                  [&loop = loop_, alive = std::weak_ptr(self_), tell,
                   together = std::move(together)]() mutable {
                    for (const Look& look : together->looks) {
                      auto& seen = together->seen.emplace_back(
                          together->folder->folder->observe_new(look.path));
                      if (seen && may_be_half_written(*together->folder->fs, look, {}, *seen))
                        seen.reset();
                    }
                    loop.post([alive, tell, together = std::move(together)] {
                      if (const auto self = alive.lock(); self && *self) tell(**self, *together);
                    });
                  });
  }
}

}  // namespace syncline
