#pragma once
#include <map>
#include <vector>

#include "node/replica/api/path_key.h"
#include "node/replica/peers/requests.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// The answering side of fetch on miss: says whether this node has a path. A "no" needs a read of
// the disk that began after the question, because the watcher may not have reported the file yet.
class Lookups {
 public:
  Lookups(Env& env, const Ledger& ledger, Requests& requests, Trees& trees)
      : env_(env), ledger_(ledger), requests_(requests), trees_(trees) {}

  void on_lookup(const NodeId& peer, const Lookup& lookup);
  // Asks about this node's disk for a find of its own. The answer goes to the request `id`.
  void ask_disk(const PathKey& key, std::uint64_t id) { enqueue(key, {env_.options.self, id}); }
  void on_link_down(const NodeId& peer);
  void on_folder_removed(FolderId folder);
  // Sends the answers. Call after Gossip::flush(), so that a new version arrives first.
  void flush();

 private:
  struct Question {
    NodeId asker;
    std::uint64_t id = 0;
    bool precedes_read = false;
    unsigned unsure_reads = 0;
  };
  void enqueue(const PathKey& key, Question question);
  void on_read(FolderId folder, const Observation& seen);
  LookupAnswer judge(const Tree& tree, const Observation& seen) const;

  Env& env_;
  const Ledger& ledger_;
  Requests& requests_;
  Trees& trees_;
  std::map<PathKey, std::vector<Question>> reads_;  // one read per path at a time
  std::size_t questions_ = 0;
  std::vector<std::pair<NodeId, LookupAnswer>> unsent_;
};

}  // namespace syncline::core
