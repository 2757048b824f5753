#pragma once
#include <cstdint>
#include <deque>
#include <map>
#include <string_view>

#include "node/replica/api/invariants.h"
#include "node/replica/api/path_key.h"
#include "protocol/messages.h"

namespace syncline::core {

// Returns what a small file of this size counts for, in bytes. Even a tiny one costs its receiver
// time, and so does one that it copies from another file.
inline std::size_t push_cost(std::size_t content_bytes) { return content_bytes + (4 << 10); }
// Returns what a log entry counts for, both in its writer's PushWindow and when its receiver
// decides to acknowledge. That is 0 unless the entry has contents attached, or is a small file.
std::size_t push_cost(const Entries::Item& item);

// Counts the bytes of file contents that this node has *pushed* (sent unasked), and that the peers
// have yet to acknowledge, for each *flow*. A flow is a top-level directory of a folder. The files
// directly in a folder are one flow, too.
//
// Connections and receivers work in the order of arrival. So a burst of files has to wait on the
// node that wrote it, where an upload or a user's session can still overtake it. As in fair
// queueing (Nagle, RFC 970), a full window delays only the flows that use at least their fair
// share. add() never refuses, so the caller must bound the size by calling release(). Not
// thread-safe.
class PushWindow {
 public:
  // `queue_bytes` is how much may wait in queues, beyond what is on its way to a distant peer.
  explicit PushWindow(std::size_t queue_bytes) : queue_bytes_(queue_bytes) {}

  // `seq` is the version's position in this node's log. It must ascend. `cost` is its push_cost().
  void add(std::uint64_t seq, FolderId folder, std::string_view path, std::size_t cost);
  // Forgets the versions up to this position. `now_ms` is monotonic, and `rtt_ms` is the round-trip
  // time to the peer whose acknowledgements decide.
  void release(std::uint64_t seq, std::uint64_t now_ms, std::uint64_t rtt_ms);
  // Sets how many bytes, as they were sent, even the fastest peer has yet to acknowledge.
  void set_least_flight_bytes(std::size_t bytes) { least_flight_bytes_ = bytes; }

  // True if the files of all flows should wait. Only this bounds a burst over many flows, each of
  // which stays below its share.
  bool is_full_for_all() const;
  // True if further files of the path's flow should wait.
  bool is_full_for(FolderId folder, std::string_view path) const;
  // True if the window is full, although a peer that has the log up to `seq` has run out of work.
  bool starves(std::uint64_t seq) const;
  // Returns the position of the last version that was released.
  std::uint64_t released_seq() const { return released_seq_; }
  // Returns a number that rises whenever another `queue_bytes` have been released.
  std::uint64_t round() const { return (added_bytes_ - bytes_) / queue_bytes_; }

  void check_invariants(InvariantReport& report) const;

 private:
  using Flows = std::map<PathKey, std::size_t>;  // unacknowledged bytes by flow; never 0
  struct Push {
    std::uint64_t seq = 0;
    Flows::iterator flow;
    std::size_t bytes = 0;
    std::uint64_t added_before = 0;  // `added_bytes_` before this push
  };
  struct Released {
    std::uint64_t at_ms = 0;
    std::size_t bytes = 0;
  };

  std::size_t limit_bytes() const;

  const std::size_t queue_bytes_;
  // Equals the sum over `flows_`, and also the sum over `pushes_`.
  std::size_t bytes_ = 0;
  std::uint64_t added_bytes_ = 0, released_seq_ = 0;
  std::size_t least_flight_bytes_ = 0;
  Flows flows_;
  std::deque<Push> pushes_;
  // What was released during the last round trip, at most one element for each millisecond. Its sum
  // estimates the bandwidth-delay product: the bytes that are on their way, and in no queue.
  std::deque<Released> last_round_trip_;
  std::size_t round_trip_bytes_ = 0;
};

}  // namespace syncline::core
