#include "cli/recover/arrivals.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <thread>

#include "cli/ask.h"
#include "cli/servers/members.h"

namespace syncline {
namespace {

// How long nothing may change about a path before its servers count as behind.
constexpr std::chrono::milliseconds kArrivalStall{15'000}, kArrivalPoll{25};
constexpr std::size_t kMaxStatesOfAPath = 10'000;

// True if only an administrator can end this state, so that waiting is pointless.
bool keeps_file_away(PathReason reason) {
  using enum PathReason;
  constexpr PathReason kLasting[] = {server_down, no_folder,    folder_paused, folder_stopped,
                                     ignored,     receive_only, send_only,     mass_change,
                                     disk_full,   cannot_hold,  stuck};
  return std::ranges::count(kLasting, reason) > 0;
}

// An account that a server lacks, or other files in a restored directory, are no failure of the
// restore.
bool has_arrived(PathReason reason) {
  return is_settled(reason) || reason == PathReason::unknown_owner ||
         reason == PathReason::entries_behind;
}

class Arrivals {
 public:
  Arrivals(const Context& context, const std::string& folder, const StatusReply& status)
      : context_(context), folder_(folder) {
    for (const PeerStatus& peer : status.peers)
      if (std::ranges::count(peer.declined, folder) > 0) ignored_.insert(peer.name);
  }
  void ignore(const std::string& server) { ignored_.insert(server); }
  Status await(const std::string& path);
  std::vector<RewindReply::Line> take_missing() { return std::move(missing_); }

 private:
  const Context& context_;
  const std::string& folder_;
  // A server that is given up for one path is ignored for the rest, because each would take as
  // long.
  std::set<std::string> ignored_;
  std::vector<RewindReply::Line> missing_;
};

Status Arrivals::await(const std::string& path) {
  using Steady = std::chrono::steady_clock;
  std::set<std::string> seen;  // a new state, such as another percentage, is progress
  for (auto deadline = Steady::now() + kArrivalStall;; std::this_thread::sleep_for(kArrivalPoll)) {
    const auto reply = ask(context_.home, ExplainRequest{folder_, "./" + path});
    if (!reply) return tl::unexpected(reply.error());
    bool is_awaited = false;
    for (const ServerExplanation& each : reply->servers) {
      const PathReason reason = path_reason_named(each.reason).value_or(PathReason::stuck);
      if (has_arrived(reason) || ignored_.contains(each.server)) continue;
      if (seen.size() < kMaxStatesOfAPath && seen.insert(each.server + ' ' + each.text).second)
        deadline = Steady::now() + kArrivalStall;
      if (!keeps_file_away(reason) && Steady::now() < deadline) {
        is_awaited = true;
        continue;
      }
      missing_.push_back({path, fmt::format("on {}: {}", each.server, each.text)});
      ignore(each.server);
    }
    if (!is_awaited) return {};
  }
}

}  // namespace

Result<std::vector<RewindReply::Line>> await_arrivals(const Context& context,
                                                      const std::string& folder,
                                                      const std::vector<std::string>& paths,
                                                      const std::vector<std::string>& skipped) {
  const auto status = ask(context.home, StatusRequest{});
  if (!status) return tl::unexpected(status.error());
  const auto members = ask(context.home, MembersRequest{});
  if (!members) return tl::unexpected(members.error());
  Arrivals arrivals(context, folder, *status);
  for (const std::string& server : skipped) arrivals.ignore(server);
  // An evicted archive has only its own folder to put back.
  if (is_former_member(*members)) {
    for (const MemberStatus& member : members->members)
      if (!member.self && member.state == "joined") arrivals.ignore(member.name);
  }
  for (const std::string& path : paths) {
    if (const Status asked = arrivals.await(path); !asked) return tl::unexpected(asked.error());
  }
  return arrivals.take_missing();
}

}  // namespace syncline
