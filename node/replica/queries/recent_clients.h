#pragma once
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/replica/base/env.h"

namespace syncline::core {

// How long a request is remembered. It is taken to have written its files by then.
inline constexpr std::chrono::minutes kVisitLifetime{5};
// How long a small POST makes its client a writer.
inline constexpr std::uint64_t kWriterMs = 60'000;
// After a pause this long, a client is new again.
//
// Example: a client uses A, and then stays on B. B asks A until the visit to A is kVisitLifetime
// old, and that is all that A hears. So A must stop trusting its table before B falls silent.
inline constexpr auto kTrackingLifetime = kVisitLifetime - std::chrono::minutes(1);

// Remembers which servers each client has used lately. Nodes learn that from the barriers' queries
// and replies, so clients need no cookie.
//
// A client is *tracked* once its barrier has asked all servers. From then on, each of those servers
// tells this node when the client comes there. Any other client is *new*. A flood of clients pushes
// the oldest ones out (limits::barrier_clients), and they are new again.
class RecentClients {
 public:
  using Upload = PositionReply::Upload;
  struct Tracking {
    std::uint64_t since_ms = 0;  // the start of the latest barrier
    std::uint64_t link = 0;      // OtherVisitors::last_link() at that time
    std::set<NodeId> silent{};   // were asked, and did not answer in time
  };

  explicit RecentClients(const Env& env) : env_(env) {}

  // Notes that `server` has taken a request `age_ms` ago. Of a client that has not been here, only
  // uploads are kept: its first barrier asks for the rest.
  void note(std::uint64_t client, Visit::Kind kind, const NodeId& server, std::uint64_t age_ms = 0);
  void forget(std::uint64_t client, const NodeId& server);
  // Does nothing if the client was pushed out since `tracking.since_ms`.
  void track(std::uint64_t client, Tracking tracking);
  // Returns null for a new client. Valid until the next change.
  const Tracking* tracking(std::uint64_t client) const;
  // Returns true if the other servers should hear of the upload that was just noted.
  bool take_upload_notice(std::uint64_t client);

  // Returns nullopt unless the client is known to have used that server.
  std::optional<ClientRole> role_on(std::uint64_t client, const NodeId& server) const;
  // Returns the client's latest upload on each server, within kVisitLifetime.
  std::vector<Upload> uploads_of(std::uint64_t client) const;
  // Returns what this server knows of the client's requests to it.
  LastSeen last_seen(std::uint64_t client) const;
  // Call if an earlier run has ended while this server took visitors.
  void mark_earlier_run_unknown() { lacks_earlier_run_ = true; }

 private:
  // The client has each role on this server until then.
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
  std::uint64_t lacks_visits_until_ms_ = 0;  // because a generation was dropped early
  bool lacks_earlier_run_ = false;
};

}  // namespace syncline::core
