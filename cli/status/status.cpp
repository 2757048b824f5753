#include "cli/status/status.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "cli/ask.h"
#include "cli/commands.h"
#include "cli/output.h"
#include "cli/parse_time.h"
#include "cli/progress.h"
#include "cli/status/status_check.h"
#include "cli/system.h"
#include "cli/table.h"
#include "protocol/address.h"
#include "protocol/limits.h"
#include "protocol/text/local_time.h"
#include "protocol/text/plural.h"

namespace syncline {
namespace {

std::string history_line(const FolderStatus& folder, bool is_alone) {
  const HistoryStatus& history = folder.history;
  if (history.since.ms == 0) return fmt::format("  {}: no history\n", printable(folder.name));
  std::string out =
      fmt::format("  {}: history since {}: {} version{}, {} here", printable(folder.name),
                  local_time(history.since), human_count(history.versions),
                  history.versions == 1 ? "" : "s", human_size(history.bytes));
  if (history.short_lived_since.ms > history.since.ms)
    out += "; for short-lived files only since " + local_time(history.short_lived_since);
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
  self.now = s.now;
  std::ranges::sort(servers, {}, &PeerStatus::name);
  return servers;
}

const char* server_note(const PeerStatus& server, const NodeId& self) {
  if (server.archive) return server.id == self ? "archive (this server)" : "archive";
  return server.id == self ? "(this server)" : "";
}

std::string server_table(const std::vector<PeerStatus>& servers, const NodeId& self) {
  Table table({{"server"}, {"state"}, {"backlog", kRight}, {"since"}, {"address"}, {""}});
  for (const PeerStatus& p : servers) {
    const std::string since = human_duration(p.since_seconds);
    table.row({p.name, p.state, p.lacks() ? human_count(*p.lacks()) : "?",
               since.substr(0, since.find(' ')), parse_address(p.address).value_or(Address{}).host,
               server_note(p, self)});
  }
  return table.text();
}

// Whether one of the problems already gives this reason for a state.
bool is_among(const std::vector<ProblemStatus>& problems, std::string_view state,
              std::string_view reason) {
  return std::ranges::any_of(problems, [&](const ProblemStatus& p) {
    const std::string text = state_text(state, p.problem);  // advice may follow the reason
    return text.starts_with(state_text(state, reason)) ||
           (p.folder + ": " + text).starts_with(reason);
  });
}

// Says why servers are not ready, unless problem_lines() does.
std::string reason_lines(const std::vector<PeerStatus>& servers) {
  std::string out;
  for (const PeerStatus& p : servers) {
    if (p.reason.empty() || is_among(p.problems, p.state, p.reason)) continue;
    out += printable(fmt::format("! {} is {}", p.name, state_text(p.state, p.reason))) + "\n";
  }
  return out;
}

std::string link_table(const StatusReply& s) {
  Table table({{"connection to"},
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

// Returns "" if nothing is on its way.
std::string progress_table(const std::vector<PeerStatus>& servers,
                           const std::vector<TransferStatus>& transfers, bool name_folders) {
  constexpr std::size_t kMaxTransfers = 10;  // so that --watch fits a screen
  const auto estimate = [](std::uint64_t seconds) {
    return seconds ? human_duration(seconds) : "?";
  };
  Table table({{"in progress"}, {"of", kRight}, {"left", kRight}, {""}});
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
    const std::string path = name_folders ? t.folder + '/' + t.path : t.path;
    const std::uint64_t missing = t.size - std::min(t.done, t.size);
    table.row({progress_bar(t.done, t.size), human_size(t.size),
               estimate(t.rate_bytes_s == 0 ? 0 : 1 + missing / t.rate_bytes_s),
               t.peer.empty()
                   ? path
                   : fmt::format("{} from {}, {}/s", path, t.peer, human_size(t.rate_bytes_s))});
  }
  if (transfers.size() <= kMaxTransfers) return any ? table.text() : "";
  return table.text() + fmt::format("and {} more\n", transfers.size() - kMaxTransfers);
}

// The node sends times as fields, because only the client knows its reader's time zone.
std::string problem_text(const ProblemStatus& p, const PeerStatus& server) {
  if (p.kind == ProblemKind::mass_change)
    return fmt::format("{} (it began at {})", p.problem, local_time(p.since));
  if (p.kind == ProblemKind::wrong_clock && server.now.ms != 0)
    return fmt::format("{} (the clock of {} shows {})", p.problem, server.name,
                       local_time(server.now));
  return p.problem;
}

// A problem that several servers have in common gets one line.
std::string problem_lines(const std::vector<PeerStatus>& servers, bool name_folders) {
  struct Line {
    std::string text;
    std::vector<std::string> servers;
  };
  std::vector<Line> lines;
  std::string unlisted;
  for (const PeerStatus& server : servers) {
    for (const ProblemStatus& p : server.problems) {
      std::string text;
      for (const std::string& part :
           {name_folders ? p.folder : "", p.path, problem_text(p, server)})
        if (!part.empty()) text += ": " + part;
      auto line = std::ranges::find(lines, text, &Line::text);
      if (line == lines.end()) line = lines.insert(line, Line{text, {}});
      if (std::ranges::count(line->servers, server.name) == 0) line->servers.push_back(server.name);
    }
    if (server.problem_count > server.problems.size())
      unlisted += fmt::format("  and {} more on {}\n",
                              human_count(server.problem_count - server.problems.size()),
                              printable(server.name));
  }
  std::string out;
  for (const Line& line : lines)
    out += printable(fmt::format("! on {}{}", fmt::join(line.servers, ", "), line.text)) + "\n";
  return out + unlisted;
}

// Returns "" while no web server asks this node.
std::string barrier_lines(const BarrierStatus& b) {
  if (b.total() == 0) return "";
  std::string out = fmt::format(
      "Requests: {} up to date, {} possibly stale, {} refused; {:.1f} ms average wait at the "
      "barrier\n",
      human_count(b.current), human_count(b.stale), human_count(b.refused),
      static_cast<double>(b.waited_ms) / static_cast<double>(b.total()));
  if (!b.last_failure.empty()) out += "  last failure: " + printable(b.last_failure) + "\n";
  if (b.slow > 0)
    out += fmt::format("  {} waited over {} ms; last cause: {}\n", human_count(b.slow),
                       to_ms(limits::barrier_slow), printable(b.last_delay));
  return out;
}

// Without `all_columns`, leaves out the figures that are zero while all is well.
std::string folder_table(const StatusReply& s, bool all_columns) {
  const auto shows = [&](std::uint64_t FolderStatus::* figure) {
    return all_columns ||
           std::ranges::any_of(s.folders, [&](const FolderStatus& f) { return f.*figure > 0; });
  };
  std::vector<Table::Column> columns;
  std::vector<std::vector<std::string>> rows(s.folders.size());
  const auto add = [&](const char* head, Table::Align align, const auto& cell) {
    columns.push_back({head, align});
    for (std::size_t i = 0; i < rows.size(); ++i) rows[i].emplace_back(cell(s.folders[i]));
  };
  using Row = const FolderStatus&;
  add("folder", kLeft, [](Row f) { return f.name; });
  add("state", kLeft, [](Row f) { return state_name(f.state); });
  add("files", kRight, [](Row f) { return human_count(f.files); });
  add("size", kRight, [](Row f) { return human_size(f.bytes); });
  if (all_columns) add("directories", kRight, [](Row f) { return human_count(f.directories); });
  if (shows(&FolderStatus::pending))
    add("pending", kRight, [](Row f) { return human_count(f.pending); });
  if (shows(&FolderStatus::behind_seconds))
    add("behind", kRight,
        [](Row f) { return f.behind_seconds == 0 ? "-" : human_duration(f.behind_seconds); });
  if (shows(&FolderStatus::conflicts))
    add("conflicts", kRight, [](Row f) { return human_count(f.conflicts); });
  add("path", kLeft, [](Row f) { return f.path; });
  for (const std::string& name : s.elsewhere) {
    rows.push_back({name, "elsewhere"});
    rows.back().resize(columns.size(), "-");
  }
  Table table(columns);
  for (const auto& row : rows) table.row(row);
  return table.text();
}

// Says why folders are not ok, unless one of the problems in `printed` does.
std::string folder_reasons(const StatusReply& s, const std::vector<ProblemStatus>& printed) {
  std::string out;
  for (const FolderStatus& f : s.folders) {
    const std::string_view state = state_name(f.state);
    if (!f.reason.empty() && !is_among(printed, state, f.reason))
      out += printable(fmt::format("  {}: {}", f.name, state_text(state, f.reason))) + "\n";
    if (const std::string scan = render_scan(f.scan); !scan.empty())
      out += fmt::format("  {}: {}\n", printable(f.name), scan);
  }
  return out;
}

std::string folder_details(const StatusReply& s) {
  std::string out;
  for (const FolderStatus& f : s.folders) {
    out += history_line(f, s.peers.empty());
    if (f.rules > 0)
      out += fmt::format("  {}: .synclineignore has {}\n", printable(f.name),
                         counted(f.rules, "rule"));
    if (!f.mode.empty() && f.mode != "send-receive")
      out += fmt::format(
          "  {}: {}: {} changed here and not sent, {} changed elsewhere and not applied\n",
          printable(f.name), printable(f.mode), counted(f.unpublished, "path"),
          human_count(f.unapplied));
  }
  return out;
}

struct ShowStatus {
  bool watch = false;
  bool verbose = false;
  bool check = false;
  std::string folder;  // name; empty: all
};

// Once --watch has shown something on a terminal, it outlasts restarts of the node.
int show_status(const Context& context, const ShowStatus& show) {
  const bool redraws = show.watch && !context.json && writes_to_terminal();
  for (bool first = true;; first = false) {
    const auto status = ask_status(context.home, show.folder);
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

int check_status(const Context& context, const ShowStatus& show) {
  const CheckResult result = judge_status(ask_status(context.home, show.folder));
  return print(result.line) ? result.exit_status : kCheckUnknown;
}

}  // namespace

std::string render_scan(const ScanStatus& scan) {
  if (scan.rate_bytes_s == 0) return "";
  const std::string read = human_size(scan.read_bytes), rate = human_size(scan.rate_bytes_s);
  if (scan.total_bytes < scan.read_bytes) return fmt::format("{} read at {}/s", read, rate);
  return fmt::format("{} of {} read at {}/s, about {} left", read, human_size(scan.total_bytes),
                     rate,
                     human_duration(1 + (scan.total_bytes - scan.read_bytes) / scan.rate_bytes_s));
}

std::string render_folder_table(const StatusReply& s) {
  return folder_table(s, /*all_columns=*/true) + folder_reasons(s, {}) + folder_details(s);
}

std::string render_status(const StatusReply& s, bool verbose) {
  const auto servers = all_servers(s);
  std::string out = summary_of(s) + "\n\n" + server_table(servers, s.id);
  out += name_line("absent", s.absent);
  if (s.peers.empty() && !s.ephemeral && s.state != NodeState::stopped)
    out += "To add a server, run: syncline invite\n";
  for (const std::string& part :
       {progress_table(servers, s.transfers, s.folders.size() > 1),
        folder_table(s, verbose) + folder_reasons(s, s.problems) +
            (verbose ? folder_details(s) : ""),
        barrier_lines(s.barriers),
        reason_lines(servers) + problem_lines(servers, s.folders.size() + s.elsewhere.size() > 1),
        verbose ? link_table(s) : ""})
    if (!part.empty()) out += "\n" + part;
  if (s.totals.conflicts > 0)
    out += fmt::format("\n{} open conflict{}; see: syncline conflicts\n",
                       human_count(s.totals.conflicts), s.totals.conflicts == 1 ? "" : "s");
  return out;
}

void add_status_command(Command above) {
  Command command =
      above.add("status", "show the state of all servers and folders, and any problems")
          .with_json();
  auto& show = command.values<ShowStatus>();
  command.flag("--watch", show.watch, "refresh every second, until you press Ctrl-C");
  command.flag("--verbose", show.verbose, "also show the history, versions, ports and traffic");
  command.option("--folder", show.folder, "show only this folder and its problems");
  command
      .flag("--check", show.check,
            "print one line, and exit like a Nagios plugin: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN")
      .excludes("--watch")
      .excludes("--json");
  command.runs([&show](const Context& context) {
    return show.check ? check_status(context, show) : show_status(context, show);
  });
}

}  // namespace syncline
