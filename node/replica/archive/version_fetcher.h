#pragma once
#include "node/replica/contents/contents.h"

namespace syncline::core {

// Downloads the contents of past versions from the peers into one folder's history. The contents
// are verified in the node's private directory `staging`, and move from there through `versions` to
// `history`.
class VersionFetcher {
 public:
  enum class Outcome : std::uint8_t {
    stored,
    denied,   // no connected peer has the bytes
    damaged,  // the contents that arrived do not match their hash
    failed,   // a second try may work
  };
  using Done = std::function<void(const Hash128& content, const NodeId& peer, Outcome)>;

  VersionFetcher(FolderScope& folder, Contents& contents, Done done)
      : folder_(folder), contents_(contents), done_(std::move(done)) {}

  bool is_fetching(const Hash128& content) const { return fetches_.contains(content); }
  // False while the limit of concurrent fetches from this peer is reached.
  bool has_turn(const NodeId& peer) const;
  // False while another part of this node is fetching or preparing a file with the same contents.
  bool may_start(const Hash128& content) const;
  // Fetches the version's contents, asking `peer` first, and records them in the version's row (its
  // entry) in the history. Unless is_fetching() is true, has_turn() and may_start() must both be.
  // The `Done` callback runs after this call has returned, once for each hash.
  void fetch(const NodeId& peer, const Record& version);

 private:
  struct Fetch {
    NodeId peer;
    std::set<Bytes> rows{};  // the history_position() of each row that waits for the contents
  };
  void on_fetched(const Content& content, const FetchResult& result);
  void on_verified(const Hash128& content);
  void end(const Hash128& content, Outcome outcome);

  FolderScope& folder_;
  Contents& contents_;
  const Done done_;
  std::map<Hash128, Fetch> fetches_;
};

}  // namespace syncline::core
