#pragma once
#include <cstdint>
#include <deque>
#include <map>
#include <string_view>

#include "node/replica/api/path_key.h"

namespace syncline::core {

// Counts the pushed contents that some peer has yet to acknowledge, for each *flow*: a top-level
// directory of a folder. The files directly in a folder are one flow, too.
//
// Links and receivers serve in the order of arrival. So a burst has to wait at its writer, where a
// session can pass it. As in fair queueing (Nagle, RFC 970), only the flows that take their share
// of a full window wait. The caller bounds the size, by release(). One thread.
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

 private:
  using Flows = std::map<PathKey, std::size_t>;  // the bytes of each; never 0
  struct Push {
    std::uint64_t seq = 0;
    Flows::iterator flow;
    std::size_t bytes = 0;
  };

  const std::size_t limit_bytes_;
  std::size_t bytes_ = 0;
  Flows flows_;
  std::deque<Push> pushes_;
};

}  // namespace syncline::core
