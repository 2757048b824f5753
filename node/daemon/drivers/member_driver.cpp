#include "node/daemon/drivers/member_driver.h"

#include <spdlog/spdlog.h>

namespace syncline {

static MemberTraits own_traits(const Home& home) {
  MemberTraits traits{home.config.archive};
  for (const HomeFolder& folder : home.folders)
    if (!folder.removing) traits.days[folder.id] = folder.settings.history.days;
  return traits;
}

MemberDriver::MemberDriver(const Home& home, ReplicaDriver& driver)
    : Members({home.cluster.cluster, home.identity.node, home.identity.signing, home.config.name,
               home.members, home.keys, home.config.ephemeral, own_traits(home), home.statements}),
      home_(home),
      driver_(driver) {}

void MemberDriver::handle(const MemberEvent& event) {
  for (const MemberEffect& effect : step(event, current_time())) {
    if (std::holds_alternative<MembersChanged>(effect)) mark_dirty();
    if (std::holds_alternative<Tick>(effect)) driver_.post(Tick{});
    if (const auto* keep = std::get_if<KeepMembers>(&effect)) {
      if (!keep->statements.empty()) save("trust", trust_text(keep->statements));
      save("keys", keys_text(keep->keys));
      save("members", members_text(keep->members));
    }
    if (const auto* gone = std::get_if<Forgotten>(&effect)) forgotten_.push_back(gone->node);
    if (const auto* line = std::get_if<LogLine>(&effect)) {
      if (line->warning) {
        spdlog::warn(line->text);
      } else {
        spdlog::info(line->text);
      }
    }
  }
}

void MemberDriver::update() {
  dirty_ = false;
  handle(MembersChanged{});
}

void MemberDriver::save(const std::string& name, std::string text) {
  if (text == saved_[name]) return;
  if (const Status saved = write_private(home_.path + "/" + name, text); !saved)
    return spdlog::warn("{}", saved.error().message);
  saved_[name] = std::move(text);
}

void MemberDriver::evict(const EvictRequest& request, ControlAnswer answer) {
  const auto reply = plan_eviction(request.node, WallTime{current_time().wall_ms});
  if (!reply) return answer(std::unexpected(reply.error()));
  const auto is_connected = [&](const PeerView& peer) {
    return peer.node == reply->id && peer.linked;
  };
  if (request.only_if_down && std::ranges::any_of(driver_.replica().peers(), is_connected))
    return answer(fail(
        Error::Code::busy,
        reply->name +
            " is running and connected, and could come back only with a new copy of all files"));
  handle(Evict{reply->id});
  driver_.defer([this, reply = *reply, answer] {
    if (const std::string& why = driver_.problem(); !why.empty())
      return answer(fail(Error::Code::full, why + "; the eviction waits until that is fixed"));
    spdlog::info("{} was evicted by this server", reply.name);
    answer(reply);
  });
}

}  // namespace syncline
