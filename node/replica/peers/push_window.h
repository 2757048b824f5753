#pragma once
#include <cstdint>
#include <deque>
#include <map>
#include <string_view>

#include "node/replica/api/invariants.h"
#include "node/replica/api/path_key.h"

namespace syncline::core {

// Counts the bytes of file contents that this node has *pushed* (sent unasked), and that some peer
// has yet to acknowledge, for each *flow*. A flow is a top-level directory of a folder. The files
// directly in a folder are one flow, too.
//
// Connections and receivers work in the order of arrival. So a burst of files has to wait on the
// node that wrote it, where an urgent file, such as a user's session, can still overtake it. As in
// fair queueing (Nagle, RFC 970), a full window delays only the flows that use at least their fair
// share. add() never refuses, so the caller must bound the size by calling release(). Not
// thread-safe.
class PushWindow {
 public:
  explicit PushWindow(std::size_t limit_bytes) : limit_bytes_(limit_bytes) {}

  // `seq` is the version's position in this node's log. It must ascend.
  void add(std::uint64_t seq, FolderId folder, std::string_view path, std::size_t content_bytes);
  // Forgets the versions up to this position.
  void release(std::uint64_t seq);

  bool is_full() const { return bytes_ >= limit_bytes_; }
  // True if further files of the path's flow should wait.
  bool is_full_for(FolderId folder, std::string_view path) const;

  void check_invariants(InvariantReport& report) const;

 private:
  using Flows = std::map<PathKey, std::size_t>;  // unacknowledged bytes by flow; never 0
  struct Push {
    std::uint64_t seq = 0;
    Flows::iterator flow;
    std::size_t bytes = 0;
  };

  const std::size_t limit_bytes_;
  // Equals the sum over `flows_`, and also the sum over `pushes_`.
  std::size_t bytes_ = 0;
  Flows flows_;
  std::deque<Push> pushes_;
};

}  // namespace syncline::core
