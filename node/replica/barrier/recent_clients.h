#pragma once
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/replica/base/env.h"

namespace syncline::core {

// How long a request is remembered. We assume that it has written all its files by then.
inline constexpr std::chrono::minutes kVisitLifetime{5};
// How long a client has the role `writer` after a POST that is too small to be an upload. A
// client's *role* on a server says whether it has lately only read there, written, or uploaded.
inline constexpr std::uint64_t kWriterMs = 60'000;
// A client that has sent no request here for this long is no longer tracked (see RecentClients).
//
// This must be shorter than kVisitLifetime. Suppose that a client uses A, and then stays on B. A
// learns of the requests on B only from B's queries, and B stops asking A after kVisitLifetime. So
// A must stop relying on those queries before they end.
inline constexpr auto kTrackingLifetime = kVisitLifetime - std::chrono::minutes(1);

// Remembers which servers each client has used lately. Nodes learn that from the barriers' queries
// and replies, so clients need no cookie. A *barrier* delays a web request until the files that its
// client wrote on other servers have arrived. It queries those servers to find out.
//
// A client is *tracked* once its barrier has asked all servers. From then on, each of those servers
// tells this node when the client comes there. Any other client is *new*. A flood of clients pushes
// the oldest ones out (limits::barrier_clients), and they are new again.
class RecentClients {
 public:
  using Upload = PositionReply::Upload;
  // What the latest barrier of a tracked client has established.
  struct Tracking {
    std::uint64_t since_ms = 0;  // the start of the latest barrier
    // The number of the newest connection at that time (OtherVisitors::last_link()). Peers that
    // have connected later must be asked again.
    std::uint64_t link = 0;
    std::set<NodeId> silent{};  // the peers that did not answer in time, and must be asked again
  };

  explicit RecentClients(const Env& env) : env_(env) {}

  // Records that `server` received a request of the client `age_ms` ago. If the client has not used
  // this server, only its uploads are recorded, because its first barrier here will ask all servers
  // anyway.
  void note(std::uint64_t client, Visit::Kind kind, const NodeId& server, std::uint64_t age_ms = 0);
  void forget(std::uint64_t client, const NodeId& server);
  // Marks the client as tracked. Does nothing if the client's entry was evicted after
  // `tracking.since_ms`, because reports about the client may have been lost with it.
  void track(std::uint64_t client, Tracking tracking);
  // Returns null for a new client. The pointer is valid until the next call of a non-const method.
  const Tracking* tracking(std::uint64_t client) const;
  // Limits the rate of UploadNotice messages, which tell the peers that a client is uploading here.
  // Returns true if one may be sent for the client now.
  bool take_upload_notice(std::uint64_t client);

  // Returns nullopt unless the client is known to have used that server.
  std::optional<ClientRole> role_on(std::uint64_t client, const NodeId& server) const;
  // Returns the client's latest upload on each server, within kVisitLifetime.
  std::vector<Upload> uploads_of(std::uint64_t client) const;
  // Returns what this server knows of the client's requests to it.
  LastSeen last_seen(std::uint64_t client) const;
  // Call this if the previous run ended while the server had users. Their requests are forgotten,
  // so for kVisitLifetime last_seen() answers "unknown" instead of "not seen".
  void mark_earlier_run_unknown() { is_earlier_run_unknown_ = true; }

  void check_invariants(InvariantReport& report) const;

 private:
  // The times until which the client has each role on `server`. The entry expires at
  // `reader_until_ms`, which is never before the other two.
  struct Roles {
    NodeId server;
    std::uint64_t reader_until_ms = 0;
    std::uint64_t writer_until_ms = 0;
    std::uint64_t uploader_until_ms = 0;
  };
  struct Client {
    std::uint64_t added_ms = 0;
    std::uint64_t next_notice_ms = 0;
    std::optional<Tracking> tracking{};
    std::vector<Roles> servers{};
  };
  using Clients = std::map<std::uint64_t, Client>;

  const Client& find(std::uint64_t client) const;
  const Roles* find(std::uint64_t client, const NodeId& server) const;
  Client& edit(std::uint64_t client);
  ClientRole role(const Roles& roles) const;

  const Env& env_;
  // Two generations: the older one is dropped as a whole when the newer one is full or old.
  Clients newer_, older_;
  std::uint64_t newer_since_ms_ = 0;
  // Until this time, a client that is not listed may have been here, because a generation was
  // dropped before its entries had expired.
  std::uint64_t incomplete_until_ms_ = 0;
  bool is_earlier_run_unknown_ = false;
};

}  // namespace syncline::core
