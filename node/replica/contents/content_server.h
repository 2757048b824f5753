#pragma once
#include <map>
#include <vector>

#include "node/replica/contents/delta_cache.h"
#include "node/replica/contents/kept_versions.h"

namespace syncline::core {

// Answers the peers' requests for file contents (Want) in one folder. It reads from the synced
// folder, from the copies kept for conflicts and the history, from the delta cache, or from a
// download whose pieces this node has offered. If this node does not have the contents it says so
// at once, so that nodes can never deadlock by waiting for each other.
class ContentServer {
 public:
  ContentServer(FolderScope& folder, const KeptVersions& kept, const DeltaCache& deltas,
                Partners& partners)
      : folder_(folder), kept_(kept), deltas_(deltas), partners_(partners) {}

  void serve(const NodeId& peer, const Want::Item& want);
  void on_link_down(const NodeId& peer);

  void check_invariants(InvariantReport& report) const;

 private:
  // One read job, which answers requests for adjacent ranges.
  struct Read {
    NodeId peer;
    ReadJob source;
    std::vector<Want::Item> wants;
    JobId job = 0;
  };

  bool read_from_folder(const NodeId& peer, const Want::Item& want);
  void start_read(const NodeId& peer, const Want::Item& want, ReadJob source);
  bool extend_last_read(const NodeId& peer, const Want::Item& want);
  void on_read(std::uint64_t number, const Result<SharedBytes>& bytes);
  void on_read_failed(const NodeId& peer, const Want::Item& want, const ReadJob& source);
  void deny(const NodeId& peer, const Want::Item& want);
  void say_not_now(const NodeId& peer, const Want::Item& want);

  FolderScope& folder_;
  const KeptVersions& kept_;
  const DeltaCache& deltas_;
  Partners& partners_;
  std::map<std::uint64_t, Read> reads_;
  std::uint64_t last_read_ = 0;
  std::map<NodeId, std::size_t> reading_;  // the number of requests in `reads_`, by peer
};

}  // namespace syncline::core
