#pragma once
#include <map>
#include <optional>
#include <vector>

#include "node/replica/base/env.h"

namespace syncline::core {

// How long a client stays a writer, and an uploader, after such a request.
inline constexpr std::uint64_t kWriterMs = 60'000;
inline constexpr std::uint64_t kUploaderMs = 300'000;

// Remembers which server has lately taken a write or an upload of which client. Every node learns
// that from the barriers' queries, so clients need no cookie. A flood of clients pushes the oldest
// ones out: see limits::barrier_clients.
class RecentClients {
 public:
  using Upload = PositionReply::Upload;

  explicit RecentClients(const Env& env) : env_(env) {}

  // Notes that `server` has taken a request `age_ms` ago. Reads are not remembered.
  void note(std::uint64_t client, Visit::Kind kind, const NodeId& server, std::uint64_t age_ms = 0);
  ClientRole role_of(std::uint64_t client) const;
  // Returns what the client is to this one server.
  ClientRole role_on(std::uint64_t client, const NodeId& server) const;
  // Returns the client's latest upload on each server, within kUploaderMs.
  std::vector<Upload> uploads_of(std::uint64_t client) const;

 private:
  // The client is a writer, or an uploader, on this server until then.
  struct Roles {
    NodeId server;
    std::uint64_t writer_until_ms = 0;
    std::uint64_t uploader_until_ms = 0;
  };
  using Clients = std::map<std::uint64_t, std::vector<Roles>>;

  const std::vector<Roles>& find(std::uint64_t client) const;
  ClientRole role(const Roles& roles) const;

  const Env& env_;
  // Two generations: the older one is dropped as a whole when the newer one is full or old.
  Clients newer_, older_;
  std::uint64_t newer_since_ms_ = 0;
};

}  // namespace syncline::core
