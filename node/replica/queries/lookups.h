#pragma once
#include <map>
#include <vector>

#include "node/replica/api/path_key.h"
#include "node/replica/peers/requests.h"
#include "node/replica/tree/tree.h"

namespace syncline::core {

// The answering side of fetch on miss, by which a server gets a file that its web server has not
// found: tells a peer whether this node has a path. The answer "no" requires a read of the disk
// that began after the question arrived, because the file watcher may not have reported a new file
// yet.
class Lookups {
 public:
  Lookups(Env& env, const Ledger& ledger, Requests& requests, Trees& trees)
      : env_(env), ledger_(ledger), requests_(requests), trees_(trees) {}

  void on_lookup(const NodeId& peer, const Lookup& lookup);
  // Asks the same question on behalf of this node. The answer is delivered to the entry `id` of
  // Requests.
  void ask_disk(const PathKey& key, std::uint64_t id) { enqueue(key, {env_.options.self, id}); }
  void on_link_down(const NodeId& peer);
  void on_folder_removed(FolderId folder);
  // Sends the answers. Call this after Gossip::flush(), so that a new version is sent before the
  // answer that names it.
  void flush();

  void check_invariants(InvariantReport& report) const;

 private:
  struct Question {
    NodeId asker;
    std::uint64_t id = 0;
    // True if the question arrived before the current read was ordered, so that the read can answer
    // it.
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
  // The questions that wait for a read, by path. Each entry has one read under way.
  std::map<PathKey, std::vector<Question>> reads_;
  // The total number of questions in `reads_`.
  std::size_t questions_ = 0;
  std::vector<std::pair<NodeId, LookupAnswer>> unsent_;
};

}  // namespace syncline::core
