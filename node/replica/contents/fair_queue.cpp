#include "node/replica/contents/fair_queue.h"

#include <algorithm>

#include "node/replica/base/directory_load.h"
#include "protocol/check.h"

namespace syncline::core {

// Returns the names that lead from the root to a file's group. That group is named "".
static std::vector<std::string_view> names_to_group(std::string_view path) {
  auto names = branches_of(path);
  std::ranges::rotate(names, names.begin() + 1);
  return names;
}

const Hash128& FairQueue::front() const {
  CHECK(size_ > 0);
  const Branch* branch = &root_;
  while (branch->files.empty()) branch = &branch->turns.front();
  return branch->files.begin()->second;
}

bool FairQueue::contains(std::string_view path, std::uint64_t rank, const Hash128& hash) const {
  const Branch* branch = &root_;
  for (const std::string_view name : names_to_group(path)) {
    const auto found = branch->by_name.find(name);
    if (found == branch->by_name.end()) return false;
    branch = &*found->second;
  }
  const auto file = branch->files.find(rank);
  return file != branch->files.end() && file->second == hash;
}

void FairQueue::insert(std::string_view path, std::uint64_t rank, const Hash128& hash) {
  Branch* branch = &root_;
  for (const std::string_view name : names_to_group(path)) {
    auto found = branch->by_name.find(name);
    if (found == branch->by_name.end())
      found = branch->by_name.emplace(name, branch->turns.emplace(branch->turns.end())).first;
    branch = &*found->second;
  }
  const bool is_new = branch->files.emplace(rank, hash).second;
  CHECK(is_new);
  ++size_;
}

void FairQueue::erase(std::string_view path, std::uint64_t rank) {
  // The file takes with it all of its branches that hold nothing else.
  Branch *branch = &root_, *last_shared = &root_;
  auto unshared = root_.by_name.end();
  for (const std::string_view name : names_to_group(path)) {
    const auto found = branch->by_name.find(name);
    CHECK(found != branch->by_name.end());
    if (branch == &root_ || branch->turns.size() > 1) {
      last_shared = branch;
      unshared = found;
    }
    branch = &*found->second;
  }
  const bool was_queued = branch->files.erase(rank) == 1;
  CHECK(was_queued);
  --size_;
  if (!branch->files.empty()) return;
  last_shared->turns.erase(unshared->second);
  last_shared->by_name.erase(unshared);
}

void FairQueue::charge(std::uint64_t bytes, std::uint64_t top_turn_bytes,
                       std::uint64_t turn_bytes) {
  for (Branch* above = &root_; !above->turns.empty();) {
    Branch& served = above->turns.front();
    served.used_bytes += bytes;
    if (served.used_bytes >= (above == &root_ ? top_turn_bytes : turn_bytes)) {
      served.used_bytes = 0;
      above->turns.splice(above->turns.end(), above->turns, above->turns.begin());
    }
    above = &served;
  }
}

}  // namespace syncline::core
