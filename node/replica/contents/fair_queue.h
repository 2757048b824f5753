#pragma once
#include <list>
#include <map>
#include <string>
#include <string_view>

#include "protocol/ids.h"

namespace syncline::core {

// Orders downloads by hierarchical round robin, so that an upload does not wait for an import in
// another directory. At each level of the tree, the directories that have files in the queue take
// turns, and the files directly in a directory share one further turn. Those go in
// the order of their ranks. A call costs O(kMaxBranchDepth * log n). Not thread-safe.
class FairQueue {
 public:
  std::size_t size() const { return size_; }
  // Returns the contents whose turn it is. The queue must not be empty.
  const Hash128& front() const;
  bool contains(std::string_view path, std::uint64_t rank, const Hash128& hash) const;
  // `rank` must be unique in the queue. A directory that has had no file takes the last turn.
  void insert(std::string_view path, std::uint64_t rank, const Hash128& hash);
  // The file must be in the queue.
  void erase(std::string_view path, std::uint64_t rank);
  // Counts `bytes` towards the turns of front(). That of its top-level directory ends if it has
  // reached `top_turn_bytes`, and those below if they have reached `turn_bytes`.
  void charge(std::uint64_t bytes, std::uint64_t top_turn_bytes, std::uint64_t turn_bytes);

 private:
  // Either a directory, which has `turns`, or the group of its own files, which has `files`.
  struct Branch {
    using Turns = std::list<Branch>;

    std::uint64_t used_bytes = 0;  // in its present turn
    Turns turns{};
    std::map<std::string, Turns::iterator, std::less<>> by_name{};
    std::map<std::uint64_t, Hash128> files{};  // by rank
  };

  Branch root_;
  std::size_t size_ = 0;
};

}  // namespace syncline::core
