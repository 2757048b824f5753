#include "node/replica/barrier/recent_clients.h"

#include <algorithm>

namespace syncline::core {

// The shortest time between two UploadNotice messages for one client. That is often enough, because
// each notice makes the peers assume an upload in progress for much longer (kUploadUnverifiedFor).
constexpr std::chrono::seconds kUploadNoticePause{1};

const RecentClients::Client& RecentClients::find(std::uint64_t client) const {
  static const Client unknown;
  for (const Clients* clients : {&newer_, &older_}) {
    if (const auto found = clients->find(client); found != clients->end()) return found->second;
  }
  return unknown;
}

const RecentClients::Roles* RecentClients::find(std::uint64_t client, const NodeId& server) const {
  const std::vector<Roles>& servers = find(client).servers;
  const auto roles = std::ranges::find(servers, server, &Roles::server);
  return roles != servers.end() && env_.now.mono_ms < roles->reader_until_ms ? &*roles : nullptr;
}

RecentClients::Client& RecentClients::edit(std::uint64_t client) {
  const std::uint64_t now_ms = env_.now.mono_ms;
  auto known = newer_.contains(client) ? newer_.extract(client) : older_.extract(client);
  if (newer_.size() >= limits::barrier_clients / 2 ||
      now_ms >= newer_since_ms_ + to_ms(kVisitLifetime)) {
    if (!older_.empty()) incomplete_until_ms_ = newer_since_ms_ + to_ms(kVisitLifetime);
    older_ = std::exchange(newer_, {});
    newer_since_ms_ = now_ms;
  }
  newer_.insert(std::move(known));
  return newer_.try_emplace(client, Client{now_ms}).first->second;
}

void RecentClients::note(std::uint64_t client, Visit::Kind kind, const NodeId& server,
                         std::uint64_t age_ms) {
  const NodeId& self = env_.options.self;
  if (age_ms >= to_ms(kVisitLifetime)) return;
  if (server != self && kind != Visit::Kind::upload && !find(client, self)) return;
  const std::uint64_t now_ms = env_.now.mono_ms;
  std::vector<Roles>& servers = edit(client).servers;
  std::erase_if(servers, [&](const Roles& each) { return each.reader_until_ms <= now_ms; });
  auto roles = std::ranges::find(servers, server, &Roles::server);
  if (roles == servers.end()) roles = servers.insert(servers.end(), {server});
  const std::uint64_t until_ms = now_ms + to_ms(kVisitLifetime) - age_ms;
  roles->reader_until_ms = std::max(roles->reader_until_ms, until_ms);
  if (kind == Visit::Kind::write) roles->writer_until_ms = now_ms + kWriterMs;
  if (kind == Visit::Kind::upload)
    roles->uploader_until_ms = std::max(roles->uploader_until_ms, until_ms);
}

void RecentClients::forget(std::uint64_t client, const NodeId& server) {
  if (!find(client, server)) return;
  std::erase_if(edit(client).servers, [&](const Roles& each) { return each.server == server; });
}

void RecentClients::track(std::uint64_t client, Tracking tracking) {
  if (find(client, env_.options.self) && find(client).added_ms <= tracking.since_ms)
    edit(client).tracking = std::move(tracking);
}

const RecentClients::Tracking* RecentClients::tracking(std::uint64_t client) const {
  const std::optional<Tracking>& tracking = find(client).tracking;
  return tracking && env_.now.mono_ms < tracking->since_ms + to_ms(kTrackingLifetime) ? &*tracking
                                                                                      : nullptr;
}

bool RecentClients::take_upload_notice(std::uint64_t client) {
  if (env_.now.mono_ms < find(client).next_notice_ms) return false;
  edit(client).next_notice_ms = env_.now.mono_ms + to_ms(kUploadNoticePause);
  return true;
}

ClientRole RecentClients::role(const Roles& roles) const {
  if (env_.now.mono_ms < roles.uploader_until_ms) return ClientRole::uploader;
  return env_.now.mono_ms < roles.writer_until_ms ? ClientRole::writer : ClientRole::reader;
}

std::optional<ClientRole> RecentClients::role_on(std::uint64_t client, const NodeId& server) const {
  const Roles* roles = find(client, server);
  return roles ? std::optional(role(*roles)) : std::nullopt;
}

std::vector<RecentClients::Upload> RecentClients::uploads_of(std::uint64_t client) const {
  std::vector<Upload> uploads;
  for (const Roles& roles : find(client).servers) {
    if (role(roles) == ClientRole::uploader)
      uploads.push_back(
          {roles.server, env_.now.mono_ms + to_ms(kVisitLifetime) - roles.uploader_until_ms});
  }
  return uploads;
}

LastSeen RecentClients::last_seen(std::uint64_t client) const {
  const std::uint64_t now_ms = env_.now.mono_ms;
  if (const Roles* roles = find(client, env_.options.self))
    return {LastSeen::Kind::seen, role(*roles),
            now_ms + to_ms(kVisitLifetime) - roles->reader_until_ms};
  const bool may_have_forgotten =
      now_ms < incomplete_until_ms_ ||
      (is_earlier_run_unknown_ && now_ms < env_.started_ms + to_ms(kVisitLifetime));
  return {may_have_forgotten ? LastSeen::Kind::unknown : LastSeen::Kind::not_seen};
}

void RecentClients::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "RecentClients");
  for (const auto& [id, client] : older_)
    expect(!newer_.contains(id), "a client is in only one generation");
  for (const Clients* clients : {&newer_, &older_}) {
    for (const auto& [id, client] : *clients) {
      for (const Roles& roles : client.servers) {
        expect(std::max(roles.writer_until_ms, roles.uploader_until_ms) <= roles.reader_until_ms,
               "no role outlasts the role of a reader");
      }
    }
  }
}

}  // namespace syncline::core
