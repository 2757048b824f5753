#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/status/doctor/checks.h"
#include "cli/table.h"
#include "protocol/access_rule.h"
#include "protocol/address.h"
#include "protocol/ignore_mistake.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr std::size_t kProblemsShown = 10;
constexpr std::uint64_t kClockNoiseMs = 3000;  // a busy node reads a report that late
constexpr const char* kLookItUp = "see messages.md and recovery.md in the manual";

Diagnostic state_diagnostic(const StatusReply& s) {
  using enum Diagnostic::Grade;
  const std::string text = s.node + " is " + state_text(state_name(s.state), s.reason);
  switch (s.state) {
    case NodeState::ready:
      return {ok, "service", text};
    case NodeState::draining:
    case NodeState::drained:
      return {note, "service", text, {"when the maintenance is over: syncline resume"}};
    case NodeState::paused:
      return {note, "service", text, {"syncline folder list"}};
    case NodeState::starting:
    case NodeState::catching_up:
      return {note, "service", text, {"syncline status --watch"}};
    case NodeState::cut_off:
    case NodeState::stopped:
      break;
  }
  return {bad, "service", text, {kLookItUp}};
}

Diagnostic problem_diagnostic(const ProblemStatus& p, bool names_folder) {
  const ProblemTraits& traits = traits_of(p.kind);
  std::vector<std::string> cures{with_folder_in_advice(std::string(traits.advice), p.folder)};
  const bool may_be_ignored = p.kind == ProblemKind::private_directory ||
                              p.kind == ProblemKind::unread_file ||
                              p.kind == ProblemKind::unsupported_file;
  // A name with wildcards would match other files, too.
  if (may_be_ignored && !p.path.empty() && !is_access_rule(p.path) &&
      p.path.find_first_of("*?[") == p.path.npos)
    cures.push_back("to leave it out: " + ignore_add_command(p.folder, '/' + p.path));
  return {traits.severity == Severity::bad ? Diagnostic::Grade::bad : Diagnostic::Grade::note,
          "problem",
          (names_folder && !p.folder.empty() ? p.folder + ": " : "") +
              (p.path.empty() ? p.problem : p.path + ": " + p.problem),
          std::move(cures)};
}

// Names only our own port: behind NAT the peer's address may have another one than it listens on.
std::string open_port_cure(std::uint16_t own_port) {
  return "open the port here: " + firewall_command(own_port);
}

// Returns the word that names only this server in a command.
std::string word_for(const PeerStatus& peer, const MembersReply& all) {
  const bool is_shared = std::ranges::count(all.members, peer.name, &MemberStatus::name) > 1;
  return is_shared ? to_hex(peer.id).substr(0, 8) : shell_word(peer.name);
}

Diagnostic link_diagnostic(const PeerStatus& peer, const std::string& word,
                           std::uint16_t own_port) {
  using enum Diagnostic::Grade;
  const std::string where = fmt::format("{} at {}", peer.name, peer.address);
  if (peer.linked) return {ok, "UDP", where + " answers in " + human_rtt(peer.rtt_us)};
  return {bad,
          "UDP",
          where + ": " + peer.reason,
          {fmt::format("on {}, check the service and its port: syncline doctor", peer.name),
           open_port_cure(own_port),
           fmt::format("if it has moved: syncline cluster address {} HOST", word),
           fmt::format("if it is permanently gone: syncline cluster evict {}", word)}};
}

// A server with a key is meant to find others, and so is one that knows of others.
Diagnostic lonely_diagnostic(const MembersReply& all, std::uint16_t own_port) {
  using enum Diagnostic::Grade;
  const auto expects_others = [](const MemberStatus& m) {
    return m.self ? m.admitted_by.starts_with("key ") : m.state != "left" && m.state != "evicted";
  };
  if (std::ranges::none_of(all.members, expects_others))
    return {note, "UDP", "there is no other server", {"syncline invite"}};
  return {bad,
          "UDP",
          "this server cannot reach any other server",
          {"start the other servers, and check that `discover` lists them and that all use the "
           "same key",
           open_port_cure(own_port)}};
}

// Debian gives a machine's own name the address 127.0.1.1, so `listen = "web1:7440"` looks right in
// config.toml, although no other machine can reach it.
Diagnostics check_listen_address(const StatusReply& s) {
  const auto is_elsewhere = [](const std::string& text) {
    const auto address = parse_address(text);
    return address && !address->is_loopback();
  };
  const bool expects_other_machines =
      s.peers.empty() ? is_elsewhere(s.address)
                      : std::ranges::any_of(s.peers, is_elsewhere, &PeerStatus::address);
  const auto bound = parse_address(s.listen);
  if (!bound || !bound->is_loopback() || !expects_other_machines) return {};
  return {{Diagnostic::Grade::bad,
           "UDP",
           fmt::format(
               "this server listens on {}, a loopback address, which other machines cannot reach",
               s.listen),
           {fmt::format("in config.toml, set listen = \"[::]:{}\", and run: syncline restart",
                        bound->port),
            "if `listen` has a host name, /etc/hosts may give that name a loopback address"}}};
}

}  // namespace

Diagnostics check_node(const StatusReply& s) {
  using enum Diagnostic::Grade;
  Diagnostics found{state_diagnostic(s)};
  const std::size_t shown = std::min(s.problems.size(), kProblemsShown);
  for (std::size_t i = 0; i < shown; ++i)
    found.push_back(problem_diagnostic(s.problems[i], s.folders.size() > 1));
  if (shown > 0) found.back().cures.emplace_back(kLookItUp);
  if (s.totals.problems > shown) {
    found.push_back(
        {note, "problem", human_count(s.totals.problems - shown) + " more", {"syncline status"}});
  }
  const std::string open = human_count(s.totals.conflicts) + " open";
  if (s.totals.conflicts > s.totals.old_conflicts)
    found.push_back({note, "conflicts", open, {"syncline conflicts"}});
  else if (s.totals.conflicts > 0)
    found.push_back({ok, "conflicts", open + ", none from the last week"});
  return found;
}

Diagnostics check_links(const StatusReply& s, const MembersReply& members) {
  const std::uint16_t own_port = parse_address(s.listen).value_or(Address{}).port;
  Diagnostics found = check_listen_address(s);
  if (s.peers.empty()) found.push_back(lonely_diagnostic(members, own_port));
  for (const PeerStatus& peer : s.peers)
    found.push_back(link_diagnostic(peer, word_for(peer, members), own_port));
  return found;
}

Diagnostics check_copies(const StatusReply& s) {
  using enum Diagnostic::Grade;
  Diagnostics found;
  const auto is_scanning = [](const FolderStatus& f) { return f.state == FolderState::scanning; };
  if (s.state == NodeState::starting && s.fully_synced_copies == 0 &&
      std::ranges::none_of(s.folders, is_scanning)) {
    found.push_back({bad,
                     "copies",
                     "no reachable server is fully synced, so this server cannot become ready",
                     {"if another server has the files: start it, and let this one reach it",
                      "only in a new cluster, on the server with the files: syncline bootstrap"}});
  }
  if (s.ephemeral && std::ranges::all_of(s.peers, &PeerStatus::ephemeral)) {
    found.push_back({bad,
                     "copies",
                     "all servers are ephemeral, so the files are lost when the last one stops",
                     {"add a persistent server: SYNCLINE_EPHEMERAL=false, on a persistent disk"}});
  }
  return found;
}

Diagnostics check_clocks(const StatusReply& s) {
  using enum Diagnostic::Grade;
  Diagnostics found;
  std::vector<std::string> agreeing;
  for (const PeerStatus& peer : s.peers) {
    if (peer.now.ms == 0) continue;
    const std::uint64_t apart_ms = std::max(peer.now, s.now).ms - std::min(peer.now, s.now).ms;
    if (apart_ms <= kClockNoiseMs) {
      agreeing.push_back(peer.name);
      continue;
    }
    const bool refused = apart_ms > limits::clock_ahead_ms;
    found.push_back(
        {refused ? bad : note,
         "clock",
         fmt::format("{} is {} {} this server, so {}", peer.name,
                     human_duration((apart_ms + 500) / 1000),
                     peer.now > s.now ? "ahead of" : "behind",
                     refused ? "changes are refused" : "the earlier change may win a conflict"),
         {"on both: timedatectl set-ntp true (or install chrony; on Windows: w32tm /resync)"}});
  }
  if (!agreeing.empty())
    found.push_back({ok, "clock", fmt::format("agrees with {}", fmt::join(agreeing, ", "))});
  return found;
}

}  // namespace syncline
