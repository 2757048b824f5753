#include "node/replica/queries/recent_clients.h"

#include <algorithm>

namespace syncline::core {

constexpr std::size_t kMaxServersPerClient = 32;

void RecentClients::note(std::uint64_t client, Visit::Kind kind, const NodeId& server,
                         std::uint64_t age_ms) {
  if (kind == Visit::Kind::read || age_ms >= kUploaderMs) return;
  const std::uint64_t now_ms = env_.now.mono_ms;
  if (newer_.size() >= limits::barrier_clients / 2 || now_ms >= newer_since_ms_ + kUploaderMs) {
    older_ = std::exchange(newer_, {});
    newer_since_ms_ = now_ms;
  }
  newer_.insert(older_.extract(client));
  std::vector<Roles>& servers = newer_[client];
  auto roles = std::ranges::find(servers, server, &Roles::server);
  if (roles == servers.end()) {
    if (servers.size() >= kMaxServersPerClient)
      servers.erase(std::ranges::min_element(servers, {}, &Roles::uploader_until_ms));
    roles = servers.insert(servers.end(), {server});
  }
  if (kind == Visit::Kind::upload)
    roles->uploader_until_ms = std::max(roles->uploader_until_ms, now_ms + kUploaderMs - age_ms);
  else
    roles->writer_until_ms = now_ms + kWriterMs;
}

const std::vector<RecentClients::Roles>& RecentClients::find(std::uint64_t client) const {
  static const std::vector<Roles> unknown;
  for (const Clients* clients : {&newer_, &older_}) {
    if (const auto found = clients->find(client); found != clients->end()) return found->second;
  }
  return unknown;
}

ClientRole RecentClients::role(const Roles& roles) const {
  if (env_.now.mono_ms < roles.uploader_until_ms) return ClientRole::uploader;
  return env_.now.mono_ms < roles.writer_until_ms ? ClientRole::writer : ClientRole::reader;
}

ClientRole RecentClients::role_of(std::uint64_t client) const {
  ClientRole highest = ClientRole::reader;
  for (const Roles& roles : find(client)) highest = std::max(highest, role(roles));
  return highest;
}

ClientRole RecentClients::role_on(std::uint64_t client, const NodeId& server) const {
  const std::vector<Roles>& servers = find(client);
  const auto roles = std::ranges::find(servers, server, &Roles::server);
  return roles == servers.end() ? ClientRole::reader : role(*roles);
}

std::vector<RecentClients::Upload> RecentClients::uploads_of(std::uint64_t client) const {
  std::vector<Upload> uploads;
  for (const Roles& roles : find(client)) {
    if (role(roles) == ClientRole::uploader)
      uploads.push_back({roles.server, env_.now.mono_ms + kUploaderMs - roles.uploader_until_ms});
  }
  return uploads;
}

}  // namespace syncline::core
