#pragma once
#include <functional>
#include <map>
#include <vector>

#include "node/replica/contents/delta_cache.h"
#include "node/replica/contents/kept_versions.h"

namespace syncline::core {

// Answers the peers' Wants in one folder: from the tree, the kept versions, the delta cache, or the
// staging file of a content that is still arriving (relay).
class ContentServer {
 public:
  // Tells whether a pending path will be fetched soon.
  using IsScheduled = std::function<bool(const std::string& path)>;

  ContentServer(FolderScope& folder, const Fetcher& fetcher, const StagingLocks& locks,
                const KeptVersions& kept, const DeltaCache& deltas, IsScheduled is_scheduled)
      : folder_(folder),
        fetcher_(fetcher),
        locks_(locks),
        kept_(kept),
        deltas_(deltas),
        is_scheduled_(std::move(is_scheduled)) {}

  void serve(const NodeId& peer, const Want::Item& want, bool may_relay = true);
  // Serves the requests that wait for the content. `final`: no more of it will arrive.
  void resume_relays(const Hash128& hash, bool final);
  void on_link_down(const NodeId& peer);

  void tick();
  std::uint64_t next_tick_ms() const;

 private:
  // One read job, which answers requests for adjacent ranges.
  struct Read {
    NodeId peer;
    ReadJob source;
    std::vector<Want::Item> wants;
    JobId job = 0;
  };
  struct Relay {
    NodeId peer;
    Want::Item want;
    std::uint64_t until_ms = 0;
  };

  void start_read(const NodeId& peer, const Want::Item& want, ReadJob source);
  bool extend_last_read(const NodeId& peer, const Want::Item& want);
  void on_read(std::uint64_t number, const Result<SharedBytes>& bytes);
  void on_read_failed(const NodeId& peer, const Want::Item& want, const ReadJob& source);
  void relay(const NodeId& peer, const Want::Item& want, bool may_read);
  bool is_staged(const Want::Item& want) const;
  void deny(const NodeId& peer, const Want::Item& want);
  void say_not_now(const NodeId& peer, const Want::Item& want);

  FolderScope& folder_;
  const Fetcher& fetcher_;
  const StagingLocks& locks_;
  const KeptVersions& kept_;
  const DeltaCache& deltas_;
  IsScheduled is_scheduled_;
  std::map<std::uint64_t, Read> reads_;
  std::uint64_t last_read_ = 0;
  std::map<NodeId, std::size_t> reading_;  // requests in `reads_`, by peer
  std::vector<Relay> relays_;
};

}  // namespace syncline::core
