#include <fmt/format.h>

#include <algorithm>
#include <random>

#include "cli/ask.h"
#include "cli/setup/lb/plan.h"
#include "cli/setup/lb/site.h"
#include "protocol/text/text.h"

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

// Returns the cookies that the answer sets, by name.
std::map<std::string, std::string> cookies_of(const httplib::Response& answer) {
  std::map<std::string, std::string> cookies;
  for (auto [header, end] = answer.headers.equal_range("Set-Cookie"); header != end; ++header) {
    const std::string cookie = header->second.substr(0, header->second.find(';'));
    if (const std::size_t equals = cookie.find('='); equals != std::string::npos)
      cookies[cookie.substr(0, equals)] = cookie.substr(equals + 1);
  }
  return cookies;
}

class RotationWatcher {
 public:
  RotationWatcher(const LbCheckOptions& options, const LbSite& balancer)
      : o_(options), balancer_(balancer) {}

  Result<LbRotation> run(const LbProgress& progress) {
    const auto answer = balancer_.client().Get(fresh_path());
    if (!answer)
      return fail(Error::Code::io, fmt::format("no answer from {}: {}", balancer_.origin,
                                               httplib::to_string(answer.error())));
    say_step("Sending requests to see which servers get them.");
    // A balancer that adds a slash to every path does so without asking any server.
    if (answer->get_header_value("Location").find(path_ + "/") != std::string::npos) path_ += '/';
    // A balancer that has just started may not have checked every server yet.
    poll_site(o_.timeout_ms, [&] {
      seen_.cookies.clear();
      take_turns_with_both_methods();
      if (seen_.gets.nodes.size() == 1 && !naming_cookie_.empty()) ask_for_each_server();
      if (seen_.gets.nodes.empty()) return seen_.gets.without_cookie == 0;
      return uses_all_ready(seen_.gets) &&
             (seen_.posts.nodes.empty() || uses_all_ready(seen_.posts));
    });
    seen_.follows_key = seen_.follows_key || one_key_reaches_one_server();
    seen_.may_hash_address = seen_.gets.nodes.size() == 1 && !seen_.follows_key && !has_our_cookie_;
    report(progress, LbStage::used_servers);
    if (!o_.skips_drain && may_drain()) watch_a_drain();
    report(progress, LbStage::drain);
    return std::move(seen_);
  }

 private:
  void report(const LbProgress& progress, LbStage ended) const {
    LbObservation so_far;
    so_far.rotation = seen_;
    progress(so_far, ended);
  }

  // No cache in front of the balancer has an answer for it.
  std::string fresh_path() { return fmt::format("{}?{:08x}", path_, random_()); }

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
    for (const auto& [name, value] : cookies_of(answer)) {
      if (label.empty() && (name == kLbServerCookie || !member_called(bare_label(value)).empty()))
        label = bare_label(value);
    }
    // A CDN may put the name of its cache into this header.
    const std::string header = answer.get_header_value(kLbServerHeader);
    if (label.empty()) return o_.member ? member_called(header) : header;
    const std::string name = member_called(label);
    return name.empty() ? label : name;
  }

  void learn_from_cookies(const httplib::Response& answer, LbTurns& turns) {
    for (const auto& [name, value] : cookies_of(answer)) {
      if (name == kLbKeyCookie) seen_.follows_key = true;
      if (!value.empty() && member_called(value) == value) naming_cookie_ = name;
      if (name != kLbServerCookie) continue;
      if (value.empty() && server_of(answer).empty()) ++turns.without_cookie;
      if (!member_called(bare_label(value)).empty()) has_our_cookie_ = true;
    }
  }

  // Many balancers set their cookie only if the request has not brought the right one.
  bool accepts_cookie(std::string_view method, const httplib::Response& answer) const {
    return is_always_named_.at(method) && answer.status < 500 &&
           !cookies_of(answer).contains(naming_cookie_);
  }

  // The requests send one of `cookies` after the other.
  LbTurns take_turns(std::string_view method, const std::vector<std::string>& cookies) {
    LbTurns turns;
    LbSite site = balancer_;
    for (std::size_t i = 0; i < turns_for_all(o_) && !is_interrupted(); ++i) {
      if (!cookies.empty()) site.cookies = {cookies[i % cookies.size()]};
      auto& client = site.client();
      const auto answer = method == "GET" ? client.Get(fresh_path()) : client.Post(fresh_path());
      if (answer) learn_from_cookies(*answer, turns);
      std::string server = answer ? server_of(*answer) : "";
      if (server.empty() && answer && !cookies.empty() && accepts_cookie(method, *answer))
        server = member_called(site.cookies[0].substr(site.cookies[0].find('=') + 1));
      ++(server.empty() ? turns.others[answer ? answer->status : -1] : turns.nodes[server]);
    }
    if (cookies.empty()) is_always_named_[method] = turns.others.empty();
    return turns;
  }
  LbTurns take_turns(std::string_view method) { return take_turns(method, seen_.cookies); }

  void take_turns_with_both_methods() {
    seen_.gets = take_turns("GET");
    seen_.posts = take_turns("POST");
    // Without lines on the web servers, only the cookie in the answer to a POST names a server.
    const bool posts_tell = !seen_.posts.nodes.empty() || seen_.posts.without_cookie > 0;
    method_ = !seen_.gets.others.empty() && posts_tell ? "POST" : "GET";
    if (method_ == "POST") seen_.gets = seen_.posts;
  }

  // A balancer that hashes the client's address sends this machine elsewhere only for a cookie.
  void ask_for_each_server() {
    const StatusReply& status = o_.member->status;
    seen_.cookies = {naming_cookie_ + "=" + status.node};
    for (const PeerStatus& peer : status.peers)
      seen_.cookies.push_back(naming_cookie_ + "=" + peer.name);
    take_turns_with_both_methods();
  }

  // An add_header of the site may hide nginx's cookie, but nginx still obeys it.
  bool one_key_reaches_one_server() {
    if (seen_.gets.nodes.size() < 2 || !seen_.cookies.empty()) return false;
    const auto reaches_one = [&] {
      return take_turns(method_, {fmt::format("{}=0", kLbKeyCookie)}).nodes.size() == 1;
    };
    // Just after the health ports have opened, any balancer may use only one server for a moment.
    return reaches_one() && take_turns(method_).nodes.size() > 1 && reaches_one();
  }

  bool uses_all_ready(const LbTurns& turns) const {
    if (!o_.member) return true;
    return unused_servers(o_, turns).empty() &&
           (o_.member->status.ready || !reaches_member(o_, turns));
  }

  // Only while another ready server gets requests: the site must stay up.
  bool may_drain() const {
    if (!o_.member || is_interrupted() || !seen_.gets.others.empty() || seen_.follows_key)
      return false;
    return o_.member->status.state == NodeState::ready && reaches_member(o_, seen_.gets) &&
           has_stand_in(o_, seen_.gets);
  }

  void watch_a_drain() {
    const std::string &home = o_.member->home, &name = o_.member->status.node;
    say_step(fmt::format(
        "Draining {} for a few seconds. If this check is killed, run: syncline resume", name));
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
  std::string path_ = kLbHealthyPath;
  std::mt19937 random_{std::random_device{}()};
  std::string_view method_;      // of the requests whose answers name a server
  std::string naming_cookie_;    // the name of a cookie whose value was a member's name
  bool has_our_cookie_ = false;  // kLbServerCookie has named a member
  std::map<std::string_view, bool> is_always_named_;  // by method, for requests without a cookie
  LbRotation seen_;
};

}  // namespace

std::size_t turns_for_all(const LbCheckOptions& o) {
  const std::size_t servers = o.member ? o.member->status.peers.size() + 1 : o.servers.size();
  return kTurnsPerServer * std::max<std::size_t>(servers, 2);
}

Result<LbRotation> observe_rotation(const LbCheckOptions& options, const LbSite& balancer,
                                    const LbProgress& progress) {
  return RotationWatcher(options, balancer).run(progress);
}

}  // namespace syncline
