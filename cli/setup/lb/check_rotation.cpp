#include <fmt/format.h>

#include <algorithm>
#include <random>

#include "cli/ask.h"
#include "cli/setup/lb/plan.h"
#include "cli/setup/lb/site.h"
#include "protocol/control/text.h"

namespace syncline {
namespace {

// A balancer that chooses at random skips a server in so many turns with a chance of 1 in 160,000.
constexpr std::size_t kTurnsPerServer = 12;
constexpr std::uint64_t kDrainTimeoutMs = 15'000;
constexpr std::uint64_t kNextHealthCheckMs = 2'000;  // twice the interval that `lb` generates

// Apache's cookie is ".web1", and nginx's "web1~417".
std::string bare_label(const std::string& value) {
  return value.substr(0, value.find('~')).erase(0, value.starts_with('.') ? 1 : 0);
}

class RotationWatcher {
 public:
  RotationWatcher(const LbCheckOptions& options, const LbSite& balancer)
      : o_(options), balancer_(balancer) {}

  Result<LbRotation> run() {
    if (const auto answer = balancer_.client().Get(fresh_path()); !answer)
      return fail(Error::Code::io, fmt::format("no answer from {}: {}", balancer_.origin,
                                               httplib::to_string(answer.error())));
    // A balancer that has just started may not have checked every server yet.
    poll_site(o_.timeout_ms, [&] {
      seen_.gets = take_turns("GET");
      seen_.posts = take_turns("POST");
      // Without lines on the web servers, only the cookie in the answer to a POST names a server.
      method_ = seen_.gets.others.empty() || seen_.posts.nodes.empty() ? "GET" : "POST";
      if (method_ == "POST") seen_.gets = seen_.posts;
      if (seen_.gets.nodes.empty()) return true;
      return uses_all_ready(seen_.gets) &&
             (seen_.posts.nodes.empty() || uses_all_ready(seen_.posts));
    });
    if (may_drain()) watch_a_drain();
    return std::move(seen_);
  }

 private:
  // No cache in front of the balancer has an answer for it.
  std::string fresh_path() { return fmt::format("{}?{:08x}", kLbHealthyPath, random_()); }

  // Returns the name of the member that has this name or tag, or nothing.
  std::string member_called(const std::string& word) const {
    if (!o_.member || word.empty()) return "";
    const auto matches = [&](const std::string& name, const NodeId& id) {
      return word == name || (word.size() >= kTagDigits && to_hex(id).starts_with(word));
    };
    const StatusReply& status = o_.member->status;
    if (matches(status.node, status.id)) return status.node;
    for (const PeerStatus& peer : status.peers)
      if (matches(peer.name, peer.id)) return peer.name;
    return "";
  }

  // Returns the server that has answered: its name, else an opaque label, else nothing.
  std::string server_of(const httplib::Response& answer) const {
    std::string label = answer.get_header_value("Syncline-Node");
    if (label.empty() && answer.status >= 500) return "";  // perhaps the balancer's own answer
    if (label.empty()) label = bare_label(answer.get_header_value("Syncline-Server"));
    for (auto [header, end] = answer.headers.equal_range("Set-Cookie"); header != end; ++header) {
      const std::string cookie = header->second.substr(0, header->second.find(';'));
      const std::string value = bare_label(cookie.substr(cookie.find('=') + 1));
      if (label.empty() &&
          (cookie.starts_with("syncline_server=") || !member_called(value).empty()))
        label = value;
    }
    if (label.empty()) return member_called(answer.get_header_value(o_.server_header));
    const std::string name = member_called(label);
    return name.empty() ? label : name;
  }

  LbTurns take_turns(std::string_view method) {
    LbTurns turns;
    for (std::size_t i = 0; i < turns_for_all(o_); ++i) {
      if (is_interrupted()) break;
      auto client = balancer_.client();
      const auto answer = method == "GET" ? client.Get(fresh_path()) : client.Post(fresh_path());
      const std::string server = answer ? server_of(*answer) : "";
      ++(server.empty() ? turns.others[answer ? answer->status : -1] : turns.nodes[server]);
    }
    return turns;
  }

  bool uses_all_ready(const LbTurns& turns) const {
    if (!o_.member) return true;
    return unused_servers(o_, turns).empty() &&
           (o_.member->status.ready || !reaches_member(o_, turns));
  }

  // Only while another ready server gets requests: the site must stay up.
  bool may_drain() const {
    if (!o_.member || is_interrupted() || !seen_.gets.others.empty()) return false;
    return o_.member->status.state == NodeState::ready && reaches_member(o_, seen_.gets) &&
           has_stand_in(o_, seen_.gets);
  }

  void watch_a_drain() {
    const std::string &home = o_.member->home, &name = o_.member->status.node;
    fmt::print(stderr,
               "Draining {} for a few seconds. If this check is killed, run: syncline resume\n",
               printable(name));
    const auto drain = ask(home, DrainRequest{kDrainTimeoutMs}, kDrainTimeoutMs + kAnswerMs);
    if (drain && drain->done) {
      poll_site(o_.timeout_ms, [&] {
        seen_.drained = take_turns(method_);
        return !reaches_member(o_, *seen_.drained);
      });
    } else {
      seen_.drain_error =
          drain ? "the other servers did not catch up in time" : drain.error().message;
    }
    if (const auto resumed = ask(home, ResumeRequest{}); !resumed)
      seen_.resume_error = resumed.error().message;
    seen_.is_back =
        poll_site(o_.timeout_ms, [&] { return reaches_member(o_, take_turns(method_)); });
    // Caddy checks each of its groups of servers by itself, so the group that retries a missing
    // upload can be one check behind. The test files that follow would then seem to be missing,
    // because only this server has them at first. No answer shows that group's state.
    if (seen_.is_back) poll_site(std::min(o_.timeout_ms, kNextHealthCheckMs), [] { return false; });
  }

  const LbCheckOptions& o_;
  const LbSite& balancer_;
  std::mt19937 random_{std::random_device{}()};
  std::string_view method_;  // of the requests whose answers name a server
  LbRotation seen_;
};

}  // namespace

std::size_t turns_for_all(const LbCheckOptions& o) {
  const std::size_t servers = o.member ? o.member->status.peers.size() + 1 : o.servers.size();
  return kTurnsPerServer * std::max<std::size_t>(servers, 2);
}

Result<LbRotation> observe_rotation(const LbCheckOptions& options, const LbSite& balancer) {
  return RotationWatcher(options, balancer).run();
}

}  // namespace syncline
