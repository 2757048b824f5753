#include "cli/status/status.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/system.h"
#include "cli/table.h"
#include "protocol/address.h"
#include "protocol/control/plural.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

std::string history_line(const FolderStatus& folder, bool is_alone) {
  const HistoryStatus& history = folder.history;
  if (history.since.ms == 0) return fmt::format("  {}: no history\n", printable(folder.name));
  std::string out =
      fmt::format("  {}: history since {}: {} version{}, {} here", printable(folder.name),
                  iso8601(history.since), human_count(history.versions),
                  history.versions == 1 ? "" : "s", human_size(history.bytes));
  if (history.short_lived_since.ms > history.since.ms)
    out += "; of short-lived files only since " + iso8601(history.short_lived_since);
  return out + (is_alone ? "; a single server cannot keep deleted files\n" : "\n");
}

// Returns this server and its peers in one form, by name.
std::vector<PeerStatus> all_servers(const StatusReply& s) {
  std::vector<PeerStatus> servers = s.peers;
  PeerStatus& self = servers.emplace_back();
  self.name = s.node;
  self.id = s.id;
  self.address = s.address;
  self.archive = s.archive;
  self.ready = s.ready;
  self.state = state_name(s.state);
  self.reason = s.reason;
  self.since_seconds = s.uptime_seconds;
  self.pending = std::max(s.progress.left, s.totals.pending);
  self.progress = s.progress;
  self.problem_count = s.totals.problems;
  self.problems = s.problems;
  std::ranges::sort(servers, {}, &PeerStatus::name);
  return servers;
}

const char* server_note(const PeerStatus& server, const NodeId& self) {
  if (server.archive) return server.id == self ? "archive (this one)" : "archive";
  return server.id == self ? "(this one)" : "";
}

std::string server_table(const std::vector<PeerStatus>& servers, const NodeId& self) {
  Table table({{"server"}, {"state"}, {"lacks", kRight}, {"since"}, {"address"}, {""}});
  std::string reasons;
  for (const PeerStatus& p : servers) {
    const std::string since = human_duration(p.since_seconds);
    table.row({p.name, p.state, p.lacks() ? human_count(*p.lacks()) : "?",
               since.substr(0, since.find(' ')), parse_address(p.address).value_or(Address{}).host,
               server_note(p, self)});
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

// Returns "" while no web server asks this node.
std::string barrier_lines(const BarrierStatus& b) {
  if (b.total() == 0) return "";
  std::string out = fmt::format(
      "requests: {} saw the latest files, {} went on without them, {} got 503; {:.1f} ms in a "
      "barrier on average\n",
      human_count(b.current), human_count(b.stale + b.off), human_count(b.refused),
      static_cast<double>(b.waited_ms) / static_cast<double>(b.total()));
  if (!b.last_failure.empty()) out += "  last failure: " + printable(b.last_failure) + "\n";
  if (b.slow > 0)
    out += fmt::format("  {} waited over {} ms; last cause: {}\n", human_count(b.slow),
                       to_ms(limits::barrier_slow), printable(b.last_delay));
  return out;
}

struct ShowStatus {
  bool watch = false;
  bool verbose = false;
};

// Once --watch has shown something on a terminal, it outlasts restarts of the node.
int show_status(const Context& context, const ShowStatus& show) {
  const bool redraws = show.watch && !context.json && writes_to_terminal();
  for (bool first = true;; first = false) {
    const auto status = ask(context.home, StatusRequest{});
    if (!status && (first || !redraws)) return failed(status.error());
    std::string text = !status        ? printable(status.error().message) + "\n"
                       : context.json ? json_text(*status) + "\n"
                                      : render_status(*status, show.verbose);
    if (show.watch && !context.json) text = redraws ? "\x1b[H\x1b[2J" + text : text + "\n";
    if (!print(text)) return kFailed;
    if (!show.watch) return kDone;
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

}  // namespace

std::string render_folder_table(const StatusReply& s) {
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
    out += history_line(f, s.peers.empty());
    if (f.rules > 0)
      out += fmt::format("  {}: .synclineignore has {}\n", printable(f.name),
                         counted(f.rules, "rule"));
    if (!f.mode.empty() && f.mode != "send-receive")
      out += fmt::format(
          "  {}: {}: {} changed here and not sent, {} changed elsewhere and not applied; see: "
          "syncline folder list\n",
          printable(f.name), printable(f.mode), counted(f.unpublished, "path"),
          human_count(f.unapplied));
  }
  return out;
}

std::string render_status(const StatusReply& s, bool verbose) {
  const auto servers = all_servers(s);
  std::string out = summary_of(s) + "\n" + server_table(servers, s.id);
  out += name_line("absent", s.absent);
  if (s.peers.empty() && !s.ephemeral && s.state != NodeState::stopped)
    out += "To add a server: syncline invite\n";
  for (const std::string& part :
       {progress_table(servers, s.transfers), render_folder_table(s), barrier_lines(s.barriers),
        problem_lines(servers, s.folders.size() + s.elsewhere.size() > 1),
        verbose ? link_table(s) : ""})
    if (!part.empty()) out += "\n" + part;
  if (s.totals.conflicts > 0)
    out += fmt::format("\n{} open conflict{}: syncline conflicts\n",
                       human_count(s.totals.conflicts), s.totals.conflicts == 1 ? "" : "s");
  return out;
}

void add_status_command(Command above) {
  Command command =
      above.add("status", "show all servers, what they lack, and what is wrong").with_json();
  auto& show = command.values<ShowStatus>();
  command.flag("--watch", show.watch, "repeat every second, until Ctrl-C");
  command.flag("--verbose", show.verbose, "also show versions, ports and the traffic of links");
  command.runs([&show](const Context& context) { return show_status(context, show); });
}

}  // namespace syncline
