#include "node/daemon/monitoring/status_reporter.h"

#include <fmt/format.h>

#include <filesystem>

#include "node/daemon/monitoring/alarms.h"
#include "node/daemon/monitoring/folder_copies.h"
#include "node/home/folder_directory.h"
#include "node/home/folder_owner.h"
#include "node/replica/api/conflict_limit.h"
#include "node/replica/base/path_table.h"
#include "protocol/hidden_name.h"
#include "protocol/limits.h"
#include "protocol/text/plural.h"

namespace syncline {

constexpr std::chrono::seconds kLongWait{60};  // most uploads take less

static std::uint64_t seconds_since(Clock::time_point time) {
  return static_cast<std::uint64_t>((Clock::now() - time) / std::chrono::seconds(1));
}

// Returns what a one-way folder holds back, or "". A mass-change alarm tells what it holds.
static std::string held_text(const FolderStatus& f) {
  if (f.unpublished > 0)
    return fmt::format(
        "receive-only, and paths that were changed on this server differ from the other servers: "
        "{}; see `syncline folder list` and `syncline folder revert --folder {}` on this server",
        f.unpublished, shell_word(f.name));
  if (f.unapplied == 0 || f.mode != mode_name(FolderMode::send_only)) return "";
  return fmt::format(
      "send-only, and paths that were changed on other servers differ from this one: {}; see "
      "`syncline folder list` on this server",
      f.unapplied);
}

static std::string missing_folder_text(const FolderPlace& place) {
  return fmt::format(
      "this server does not sync the cluster's folder {}; on this server, run `{}`, or `syncline "
      "folder remove {}` if it does not need that folder",
      printable(place.name), folder_add_command(place), shell_word(place.name));
}

static std::string old_files_advice(const std::string& name) {
  return fmt::format(
      "; to replicate all such files, run `syncline folder resume {} --accept-changes` on this "
      "server",
      shell_word(name));
}

// The directory of a site that has closed is gone for good, and would keep its server unready.
static std::string removal_advice(const FolderStatus& f, const StatusReply& s) {
  std::error_code error;
  if (s.folders.size() < 2 ||
      std::filesystem::status(f.path, error).type() != std::filesystem::file_type::not_found)
    return "";
  return fmt::format("; if the folder is no longer needed, run `syncline folder remove {} --force`",
                     shell_word(f.name));
}

StatusReply StatusReporter::report(const ReadyReply& ready, std::string http,
                                   const std::vector<NodeProblem>& problems, bool thorough) {
  StatusReply s;
  s.node = home_.config.name;
  s.id = home_.identity.node;
  s.cluster = home_.cluster.cluster;
  s.version = SYNCLINE_VERSION;
  s.ready = ready.ready;
  s.state = ready.state;
  s.reason = ready.reason;
  s.healthy = ready.healthy;
  s.unhealthy = ready.unhealthy;
  s.listen = links_.transport().local_address();
  s.http = std::move(http);
  s.now = WallTime{current_time().wall_ms};
  s.uptime_seconds = seconds_since(started_);
  for (const auto& f : folders_.all()) {
    if (!f->runner) continue;
    s.folders.push_back(folder_status(*f, thorough));
    for (const FolderBehind& behind : ready.folders)
      if (behind.name == f->home.name) s.folders.back().behind_seconds = behind.seconds;
  }
  for (const ClusterFolder& f : folders_.cluster_folders())
    if (!folders_.id_of(f.name) && is_offered(f.id) &&
        folders_.latest_generation(f.name).id == f.id)
      s.elsewhere.push_back(f.name);
  for (const FolderStatus& f : s.folders) {
    s.totals.files += f.files;
    s.totals.bytes += f.bytes;
    s.totals.conflicts += f.conflicts;
    s.totals.pending += f.pending;
    if (f.state == FolderState::stopped)
      s.problems.push_back(
          {f.name, "", f.reason + removal_advice(f, s), s.now, ProblemKind::folder_stopped});
    if (f.state == FolderState::paused)
      s.problems.push_back({f.name, "", "paused: " + f.reason + removal_advice(f, s), s.now,
                            ProblemKind::folder_paused});
    for (const AlarmStatus& alarm : f.alarms) {
      const auto history = driver_.replica().history_summary(folders_.id_of(f.name).value_or(0));
      s.problems.push_back(
          {f.name, "", alarm_text(alarm, f.name, history), alarm.since, ProblemKind::mass_change});
    }
    if (std::string held = held_text(f); !held.empty())
      s.problems.push_back({f.name, "", std::move(held), s.now, ProblemKind::one_way});
  }
  for (const std::string& name : missing_folders(folders_, members_, links_))
    s.problems.push_back({name, "", missing_folder_text(place_on_peers(name, members_, links_)),
                          s.now, ProblemKind::missing_folder});
  s.progress = activity_.progress();
  activity_.add_to(s);
  add_peers(s);
  count_copies(s, folders_, links_);
  drop_repeated_alarms(s);
  add_transfers(s);
  add_conflict_findings(s);
  add_problems(s, problems, thorough);
  hide_names(s.problems);
  for (PeerStatus& peer : s.peers) hide_names(peer.problems);
  s.summary = summary_of(s);
  return s;
}

// Also applies to the peers' problems, because a peer may not have the folder marked as disposable.
void StatusReporter::hide_names(std::vector<ProblemStatus>& problems) const {
  for (ProblemStatus& each : problems) {
    if (each.path.empty() || each.path == kIgnoreFile) continue;
    const FolderId folder =
        folders_.id_of(each.folder).value_or(folders_.latest_generation(each.folder).id);
    if (driver_.replica().is_disposable(folder))
      each.problem = without_name(each.problem, std::exchange(each.path, kHiddenName));
  }
}

// A folder's record outlasts its removal, so only a peer's report shows that it is still in use.
bool StatusReporter::is_offered(FolderId folder) const {
  return std::ranges::any_of(
      members_.peers(), [&](const NodeId& peer) { return syncs_folder(links_, peer, folder); });
}

static ScanStatus scan_status(const FolderRunner& runner, const core::PathTable* table) {
  const auto meter = runner.scan_meter();
  const std::uint64_t ended = meter->ended_bytes, running = meter->running_bytes;
  ScanStatus scan{.read_bytes = ended + running};
  const double seconds = std::chrono::duration<double>(Clock::now() - meter->began).count();
  scan.rate_bytes_s =
      static_cast<std::uint64_t>(static_cast<double>(scan.read_bytes) / std::max(seconds, 1.0));
  if (table && !runner.is_listing())
    scan.total_bytes = ended + std::max(running, table->scan_backlog_bytes());
  return scan;
}

FolderStatus StatusReporter::folder_status(const LocalFolder& local, bool thorough) const {
  FolderStatus f;
  const FolderId id = local.id();
  f.name = local.home.name;
  f.path = local.path();
  const IndexCounts c = driver_.index().counts(id);
  f.files = c.files;
  f.bytes = c.bytes;
  f.directories = c.directories;
  f.pending = c.pending;
  f.conflicts = c.open_conflicts;
  f.mode = mode_name(local.home.settings.mode);
  f.disposable = driver_.replica().is_disposable(id);
  f.rules = local.runner->rules();
  f.missed_changes = local.runner->missed_changes();
  add_history(f, driver_.replica().history_summary(id), members_);
  f.unpublished = c.unpublished;
  f.unapplied = c.unapplied;
  if (thorough) {
    for (HeldView& held : driver_.replica().held(id, limits::status_held))
      f.held.push_back({std::move(held.path), held.held == Held::unpublished});
  }
  const std::string stopped = driver_.replica().folder_stopped(id);
  const auto is = [&f](FolderState state, std::string reason) {
    f.state = state;
    f.reason = std::move(reason);
  };
  if (!driver_.problem().empty())
    is(FolderState::stopped, driver_.problem());
  else if (!stopped.empty())
    is(local.runner->paused() ? FolderState::paused : FolderState::stopped, stopped);
  else if (local.runner->scanning())
    is(FolderState::scanning, "comparing the folder with the index");
  else if (c.pending > 0)
    is(FolderState::catching_up, fmt::format("files still to be replicated: {}", c.pending));
  if (thorough && f.state == FolderState::scanning)
    f.scan = scan_status(*local.runner, driver_.replica().path_table(id));
  return f;
}

static bool is_fully_synced_copy(const NodeRole& role) { return role.is_source() && !role.leaving; }

void StatusReporter::add_peers(StatusReply& s) const {
  const auto views = driver_.replica().peers();
  s.ephemeral = home_.config.ephemeral;
  s.archive = home_.config.archive;
  s.privileged = running_privileged();
  s.fully_synced = is_fully_synced_copy(driver_.replica().role());
  for (const Member& m : members_.all()) {
    if (m.node == home_.identity.node && !m.addresses.empty()) s.address = m.addresses.front();
    if (m.node == home_.identity.node || m.state != MemberState::joined) continue;
    // A former member connects to nobody, so it cannot tell whether the others are up.
    if (members_.is_gone()) continue;
    PeerStatus p;
    p.name = m.name;
    p.id = m.node;
    const LinkStats stats = links_.transport().stats(m.node);
    const auto dialed = links_.addresses_of(m);
    p.address = stats.address.empty() && !dialed.empty() ? dialed[0] : stats.address;
    p.rtt_us = stats.rtt_us;
    p.sent_bytes = stats.sent_bytes;
    p.received_bytes = stats.received_bytes;
    s.totals.sent_bytes += stats.sent_bytes;
    s.totals.received_bytes += stats.received_bytes;
    if (members_.is_absent(m.node) && !members_.has_stopped(m.node)) s.absent.push_back(m.name);
    if (members_.is_absent(m.node)) continue;
    p.since_seconds = seconds_since(links_.changed_at(m.node));
    const auto view = std::ranges::find(views, m.node, &PeerView::node);
    if (view != views.end()) {
      p.linked = view->linked;
      p.ready = view->ready;
      p.behind = view->behind;
    }
    p.ephemeral = m.ephemeral;
    p.archive = traits_of(m).archive;
    p.fully_synced = p.linked && is_fully_synced_copy(view->role);
    describe(p);
    s.peers.push_back(std::move(p));
  }
}

// Deletions are forgotten only once every member has them (TombstoneCollector). No node can tell a
// dead server from a network partition, so an administrator has to decide.
std::string StatusReporter::down_reason(const PeerStatus& p) const {
  constexpr std::uint64_t kDaySeconds = 24 * 3600, kLongAbsenceDays = 30;
  const std::uint64_t days = p.since_seconds / kDaySeconds;
  if (days >= kLongAbsenceDays)
    return fmt::format(
        "no connection to it for {} days, so the index keeps the name of every deleted file; if "
        "it is gone for good, run: syncline cluster evict {}",
        days, members_.word_for(*members_.find(p.id)));
  const std::string why = links_.failure(p.id);
  return why.empty() ? "no connection to it" : "no connection to it: " + why;
}

// Adds the peer's own account. The replica hears sooner than a report whether a peer is ready.
void StatusReporter::describe(PeerStatus& p) const {
  const Report* report = links_.report_of(p.id);
  if (report) {
    p.version = report->version;
    p.pending = report->pending;
    for (const FolderId id : report->declined) {
      if (std::string name = folders_.name_of(id); !name.empty())
        p.declined.push_back(std::move(name));
    }
  }
  if (!p.linked) {
    p.behind = driver_.replica().behind_of_absent(p.id);
    p.state = "down";
    p.reason = down_reason(p);
    return;
  }
  p.state = p.ready ? "ready" : "not ready";
  if (!report) return;
  if (report->state != "ready") {
    p.state = report->state;
    p.reason = report->reason;
  }
  p.ready = p.ready && (p.state == "ready" || p.state == "draining");
  p.now = links_.clock_of(p.id);
  p.progress = report->progress;
  p.disk = report->disk;
  p.problem_count = report->problem_count;
  p.problems = report->problems;
}

// A transfer advances in steps of megabytes. So the rate is an average over about half a minute.
void StatusReporter::Rate::update(std::uint64_t now_done) {
  constexpr double kMinSeconds = 0.5, kWindowSeconds = 30;
  const double elapsed = std::chrono::duration<double>(Clock::now() - at).count();
  if (elapsed < (now_done == done ? kWindowSeconds : kMinSeconds)) return;
  const double weight = std::clamp(kWindowSeconds - elapsed, 0.0, seconds);
  const auto bytes = static_cast<double>(now_done - std::min(now_done, done));
  seconds = weight + elapsed;
  bytes_s = static_cast<std::uint64_t>((static_cast<double>(bytes_s) * weight + bytes) / seconds);
  done = now_done;
  at = Clock::now();
}

void StatusReporter::add_transfers(StatusReply& s) {
  std::map<PathKey, Rate> rates;
  for (const TransferView& t : driver_.replica().transfers()) {
    const PathKey key{t.folder, t.path};
    Rate rate = rates_.contains(key) ? rates_[key] : Rate{t.done};
    rate.update(t.done);
    rates[key] = rate;
    if (rate.bytes_s > 0 && t.done < t.size)
      s.progress.seconds_left =
          std::max(s.progress.seconds_left, 1 + (t.size - t.done) / rate.bytes_s);
    if (s.transfers.size() < limits::status_transfers) {
      s.transfers.push_back({folders_.name_of(t.folder), driver_.replica().shown(t.folder, t.path),
                             t.size, t.done, rate.bytes_s,
                             t.peer.is_zero() ? "" : members_.name_of(t.peer)});
    }
  }
  rates_ = std::move(rates);
}

void StatusReporter::add_folder_problems(StatusReply& s, LocalFolder& folder, bool thorough) {
  FolderRunner& runner = *folder.runner;
  const std::string name = folders_.all().size() > 1 ? folder.home.name : "";
  const auto add = [&](ProblemKind kind, std::string path, std::string text) {
    if (!text.empty()) s.problems.push_back({name, std::move(path), std::move(text), s.now, kind});
  };
  add(runner.is_at_watch_limit() ? ProblemKind::watch_limit : ProblemKind::unwatched, "",
      runner.watch_problem());
  add(ProblemKind::lost_history, "", folder.lost_store->problem());
  add(ProblemKind::restored_backup, "", runner.restores().problem(s.now.ms));
  add(ProblemKind::ignore_rules, std::string(kIgnoreFile), runner.ignore_problem());
  const auto [warning, is_first] = owner_warnings_.try_emplace(folder.id());
  if (thorough || is_first || !warning->second.empty())
    warning->second = folder_owner_warning(home_, folder.home);
  add(ProblemKind::folder_owner, "", warning->second);
  if (const auto open = runner.open())
    add(ProblemKind::unsafe_path, "", unsafe_path_warning(*open->fs, folder.path()));
  for (UnsetOwners::Problem& unset : owners_.problems(folder.id()))
    add(ProblemKind::unknown_owner, std::move(unset.path), std::move(unset.text));
  const std::uint64_t now_ms = current_time().mono_ms;
  auto long_waits = driver_.replica().long_waits(folder.id(), now_ms, to_ms(kLongWait));
  for (LongWait& wait : long_waits) {
    add(ProblemKind::unread_file, std::move(wait.path),
        wait.is_open
            ? "the file has been open for writing for over a minute, and will be synced when it is "
              "closed"
            : "the file changed over a minute ago, but this server has been too busy to read it");
    s.problems.back().since = {(s.now.ms / 1000 - (now_ms - wait.since_ms) / 1000) * 1000};
  }
  if (long_waits.size() == LongWait::kMaxListed)
    add(ProblemKind::unread_file, "",
        fmt::format("only the first {} files that wait to be read are listed; there may be more",
                    long_waits.size()));
  for (const auto& [path, problem] : runner.unscanned()) {
    if (!problem.unreadable) add(problem.kind, path, problem.reason);  // the replica has the others
  }
  if (runner.scan_idle_time() >= kLongWait)
    add(ProblemKind::stalled, "",
        "the scan of the folder has made no progress for over a minute, so changes may be missed; "
        "check dmesg and any virus scanner, then restart Syncline");
  for (const std::string& path : runner.elsewhere())
    add(ProblemKind::other_mount, path,
        "this directory is on another file system, so nothing in it is synced");
}

void StatusReporter::add_conflict_findings(StatusReply& s) {
  const std::size_t at_limit = max_open_conflicts_of_a_path(s.peers.size() + 1);
  for (FolderStatus& f : s.folders) {
    const FolderId id = folders_.id_of(f.name).value_or(0);
    const auto& found =
        conflict_surveys_[id].findings(driver_.index(), id, at_limit, current_time());
    f.old_conflicts = found.old;
    s.totals.old_conflicts += found.old;
    for (const std::string& path : found.repeated)
      s.problems.push_back({folders_.all().size() > 1 ? f.name : "", path,
                            repeated_conflicts_text(f.name, f.path, path), s.now,
                            ProblemKind::repeated_conflicts});
    if (found.more_repeated > 0)
      s.problems.push_back({folders_.all().size() > 1 ? f.name : "", "",
                            fmt::format("several servers also write to {} more; see `syncline "
                                        "conflicts`",
                                        counted(found.more_repeated, "file")),
                            s.now, ProblemKind::repeated_conflicts});
  }
}

// The worst come first, because every reader cuts the list somewhere.
void StatusReporter::add_problems(StatusReply& s, const std::vector<NodeProblem>& others,
                                  bool thorough) {
  for (const auto& f : folders_.all())
    if (f->runner) add_folder_problems(s, *f, thorough);
  for (const auto& group : {member_problems(), others}) {
    for (const auto& [kind, text, folder] : group)
      if (!text.empty()) s.problems.push_back({folder, "", text, s.now, kind});
  }
  for (const ProblemView& p : driver_.replica().problems()) {
    const std::string folder = folders_.name_of(p.folder);
    const std::string advice = p.kind == ProblemKind::old_file ? old_files_advice(folder) : "";
    s.problems.push_back({folder, p.path, p.text + advice, {p.since_wall_ms}, p.kind});
  }
  std::ranges::stable_sort(s.problems, std::greater{},
                           [](const ProblemStatus& p) { return traits_of(p.kind).severity; });
  s.totals.problems = s.problems.size();
  s.problems.resize(std::min(s.problems.size(), limits::status_problems));
}

// Reports persistent nodes that share a name, nodes that share keys, and a second cluster.
std::vector<NodeProblem> StatusReporter::member_problems() const {
  std::vector<NodeProblem> out;
  for (const std::string& text : members_.replacements())
    out.push_back({ProblemKind::membership, text});
  out.push_back({ProblemKind::membership, members_.rivalry()});
  if (members_.is_flooded())
    out.push_back({ProblemKind::revocation_flood,
                   "a server has flooded the list of revocations, so new revocations may have no "
                   "effect; restore the files that you need, and create a new cluster"});
  for (const Member& m : members_.all()) {
    if (m.state != MemberState::joined) continue;
    if (const std::string at = links_.transport().stats(m.node).second_address; !at.empty())
      out.push_back({ProblemKind::cloned_server,
                     "two servers have " + m.name + "'s keys, and the one at " + at +
                         " is refused; stop the clone, and see `syncline status` on the refused "
                         "server"});
  }
  return out;
}

}  // namespace syncline
