#include <fmt/format.h>

#include <algorithm>

#include "cli/render.h"
#include "protocol/address.h"
#include "protocol/control/text.h"

namespace syncline {
namespace {

std::string folders(const StatusReply& s) {
  Table table({{"folder", kLeft},
               {"state", kLeft},
               {"files", kRight},
               {"size", kRight},
               {"directories", kRight},
               {"pending", kRight},
               {"behind", kRight},
               {"conflicts", kRight},
               {"path", kLeft}});
  for (const FolderStatus& f : s.folders)
    table.row({f.name, std::string(state_name(f.state)), human_count(f.files), human_size(f.bytes),
               human_count(f.directories), human_count(f.pending),
               f.behind_seconds == 0 ? "-" : human_duration(f.behind_seconds),
               human_count(f.conflicts), f.path});
  for (const std::string& name : s.elsewhere)
    table.row({name, "elsewhere", "-", "-", "-", "-", "-", "-", "-"});
  std::string out = table.text();
  for (const FolderStatus& f : s.folders)
    if (!f.reason.empty())
      out += fmt::format("  {}: {}: {}\n", printable(f.name), state_name(f.state),
                         printable(f.reason));
  for (const FolderStatus& f : s.folders) {
    out += render_history_line(f, s.peers.empty());
    if (f.rules > 0)
      out += fmt::format("  {}: {} rules in .synclineignore\n", printable(f.name), f.rules);
    if (!f.mode.empty() && f.mode != "send-receive")
      out += fmt::format(
          "  {}: {}: {} paths changed here and not published, {} changed elsewhere and not taken "
          "over: "
          "syncline folder list\n",
          printable(f.name), printable(f.mode), human_count(f.unpublished),
          human_count(f.unapplied));
  }
  return out;
}

std::string held(const FolderStatus& f) {
  Table table({{"kept back", kLeft}, {"path", kLeft}});
  for (const HeldStatus& h : f.held)
    table.row({h.here ? "changed here" : "changed elsewhere", h.path});
  std::string out = table.text();
  const std::uint64_t all = f.unpublished + f.unapplied;
  if (all > f.held.size()) out += fmt::format("and {} more\n", human_count(all - f.held.size()));
  return out;
}

// Returns this server and its peers in one form, by name.
std::vector<PeerStatus> all_servers(const StatusReply& s) {
  std::vector<PeerStatus> servers = s.peers;
  PeerStatus& self = servers.emplace_back();
  self.name = s.node, self.id = s.id, self.address = s.address, self.ready = s.ready;
  self.state = state_name(s.state), self.reason = s.reason, self.since_seconds = s.uptime_seconds;
  self.pending = std::max(s.progress.left, s.totals.pending), self.progress = s.progress;
  self.problem_count = s.totals.problems, self.problems = s.problems;
  std::ranges::sort(servers, {}, &PeerStatus::name);
  return servers;
}

std::string server_table(const std::vector<PeerStatus>& servers, const NodeId& self) {
  Table table({{"server"}, {"state"}, {"lacks", kRight}, {"since"}, {"address"}, {""}});
  std::string reasons;
  for (const PeerStatus& p : servers) {
    const std::string since = human_duration(p.since_seconds);
    table.row({p.name, p.state, p.lacks() ? human_count(*p.lacks()) : "?",
               since.substr(0, since.find(' ')), parse_address(p.address).value_or(Address{}).host,
               p.id == self ? "(this one)" : ""});
    if (!p.reason.empty())
      reasons += printable(fmt::format("! {} is {}", p.name, state_text(p.state, p.reason))) + "\n";
  }
  return table.text() + reasons;
}

std::string link_table(const StatusReply& s) {
  Table table({{"link to"},
               {"version"},
               {"rtt", kRight},
               {"sent", kRight},
               {"received", kRight},
               {"address"}});
  for (const PeerStatus& p : s.peers)
    table.row({p.name, p.version, p.linked ? human_rtt(p.rtt_us) : "-", human_size(p.sent_bytes),
               human_size(p.received_bytes), p.address});
  return fmt::format("version {}, cluster {:.12}, udp {}, http {}\n{}", printable(s.version),
                     to_hex(s.cluster), printable(s.listen), printable(s.http),
                     s.peers.empty() ? "" : table.text());
}

std::string progress_bar(std::uint64_t done, std::uint64_t total) {
  const std::uint64_t percent = done >= total ? 100 : done * 100 / total;
  return fmt::format("[{:.<20}] {:>3} %", std::string(percent / 5, '#'), percent);
}

// Returns "" if nothing is on its way.
std::string progress_table(const std::vector<PeerStatus>& servers,
                           const std::vector<TransferStatus>& transfers) {
  constexpr std::size_t kMaxTransfers = 10;  // so that --watch fits a screen
  const auto estimate = [](std::uint64_t seconds) {
    return seconds ? human_duration(seconds) : "?";
  };
  Table table({{"on its way"}, {"of", kRight}, {"left", kRight}, {""}});
  bool any = !transfers.empty();
  for (const PeerStatus& p : servers) {
    const auto [done, left, seconds, bytes_done, bytes_left] = p.progress;
    if (left == 0 || (p.ready && seconds <= 2)) continue;  // ordinary uploads
    any = true;
    const std::uint64_t bytes = bytes_done + bytes_left;
    table.row({bytes_left > 0 ? progress_bar(bytes_done, bytes) : progress_bar(done, done + left),
               human_count(done + left), estimate(seconds),
               "changes for " + p.name + (bytes_left > 0 ? ", " + human_size(bytes) : "")});
  }
  for (std::size_t i = 0; i < std::min(transfers.size(), kMaxTransfers); ++i) {
    const TransferStatus& t = transfers[i];
    const std::uint64_t missing = t.size - std::min(t.done, t.size);
    table.row({progress_bar(t.done, t.size), human_size(t.size),
               estimate(t.rate_bytes_s == 0 ? 0 : 1 + missing / t.rate_bytes_s),
               t.peer.empty()
                   ? t.path
                   : fmt::format("{} from {}, {}/s", t.path, t.peer, human_size(t.rate_bytes_s))});
  }
  if (transfers.size() <= kMaxTransfers) return any ? table.text() : "";
  return table.text() + fmt::format("and {} more\n", transfers.size() - kMaxTransfers);
}

std::string problem_lines(const std::vector<PeerStatus>& servers, bool name_folders) {
  std::string out;
  for (const PeerStatus& server : servers) {
    for (const ProblemStatus& p : server.problems) {
      std::string line = "! on " + server.name;
      for (const std::string& part : {name_folders ? p.folder : "", p.path, p.problem})
        if (!part.empty()) line += ": " + part;
      out += printable(line) + "\n";
    }
    if (server.problem_count > server.problems.size())
      out += fmt::format("  and {} more on {}\n",
                         human_count(server.problem_count - server.problems.size()),
                         printable(server.name));
  }
  return out;
}

std::string name_line(const char* head, const std::vector<std::string>& names) {
  return names.empty()
             ? std::string()
             : fmt::format("{}: {}\n", head, printable(fmt::format("{}", fmt::join(names, ", "))));
}

}  // namespace

std::string render(const ReadyReply& r) {
  return (r.ready ? "" : "NOT READY: ") + printable(state_text(state_name(r.state), r.reason)) +
         "\n";
}

std::string render_folders(const StatusReply& s) {
  std::string out = folders(s);
  for (const FolderStatus& f : s.folders)
    if (!f.held.empty()) out += "\n" + held(f);
  return out;
}

std::string render(const StatusReply& s, bool verbose) {
  const auto servers = all_servers(s);
  std::string out = summary_of(s) + "\n" + server_table(servers, s.id);
  out += name_line("absent", s.absent);
  if (s.peers.empty() && !s.ephemeral && s.state != NodeState::stopped)
    out += "To add a server: syncline invite\n";
  for (const std::string& part : {progress_table(servers, s.transfers), folders(s),
                                  problem_lines(servers, s.folders.size() + s.elsewhere.size() > 1),
                                  verbose ? link_table(s) : ""})
    if (!part.empty()) out += "\n" + part;
  if (s.totals.conflicts > 0)
    out += fmt::format("\n{} open conflict{}: syncline conflicts\n",
                       human_count(s.totals.conflicts), s.totals.conflicts == 1 ? "" : "s");
  return out;
}

std::string render(const MembersReply& reply) {
  Table table({{"member", kLeft},
               {"state", kLeft},
               {"link", kLeft},
               {"addresses", kLeft},
               {"admitted by", kLeft},
               {"id", kLeft}});
  for (const MemberStatus& m : reply.members)
    table.row({m.name, m.ephemeral ? m.state + ", ephemeral" : m.state,
               m.self     ? "this node"
               : m.linked ? "up"
                          : "DOWN",
               fmt::format("{}", fmt::join(m.addresses, " ")),
               m.admitted_by.empty() ? "(founder)" : m.admitted_by, to_hex(m.id).substr(0, 16)});
  return table.text();
}

std::string render(const KeysReply& reply) {
  if (reply.keys.empty()) return "no keys, and no open invitations\n";
  Table table({{"id", kLeft},
               {"kind", kLeft},
               {"state", kLeft},
               {"members", kRight},
               {"ends", kLeft},
               {"issued by", kLeft}});
  for (const KeyStatus& key : reply.keys)
    table.row({key.id, key.kind, key.state, human_count(key.admitted),
               key.expires.ms == 0 ? "never" : iso8601(key.expires), key.issuer});
  return table.text();
}

// The token alone on standard output, so that it can be piped.
std::string render(const InviteReply& invite) { return printable(invite.token) + "\n"; }

std::string render(const WaitReply& wait) {
  return name_line("confirmed by", wait.have) + name_line("not confirmed yet", wait.lacking) +
         name_line("NOT confirmed (down, cut off or catching up)", wait.absent);
}

std::string render(const DrainReply& drain) {
  const bool left = drain.state == NodeState::stopped;
  return name_line(left ? "left the cluster; all files are on" : "drained; all files are on",
                   drain.have) +
         name_line("may lack something", drain.lacking) + name_line("out of service", drain.absent);
}

std::string render(const VerifyReply& v) {
  std::string out = fmt::format("read {} file{} ({}) and {} kept version{}\n", human_count(v.files),
                                v.files == 1 ? "" : "s", human_size(v.bytes), human_count(v.kept),
                                v.kept == 1 ? "" : "s");
  if (v.changed > 0)
    out += fmt::format("skipped because they are being changed: {}\n", human_count(v.changed));
  if (v.pending > 0) out += fmt::format("on their way to this node: {}\n", human_count(v.pending));
  for (const std::string& path : v.damaged) out += fmt::format("damaged: {}\n", printable(path));
  for (const std::string& path : v.unreadable)
    out += fmt::format("cannot be read: {}\n", printable(path));
  if (v.repair && v.damaged_count > 0)
    out +=
        fmt::format("repaired: {} of {}\n", human_count(v.repaired), human_count(v.damaged_count));
  return out + name_line("nodes with the same versions", v.agree) +
         name_line("nodes that differ at this moment", v.differ) +
         name_line("not linked", v.absent);
}

}  // namespace syncline
