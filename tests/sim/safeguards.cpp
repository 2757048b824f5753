#include "tests/sim/safeguards.h"

#include <fmt/format.h>

#include <array>

#include "tests/sim/node.h"

namespace syncline::sim {

const char* name_of(Safeguard safeguard) {
  constexpr std::array names{"fork restart",      "fork rewrite",    "power loss recovery",
                             "old copy",          "origin question", "missing files stop",
                             "folder stop",       "restore report",  "repeated deletion",
                             "ended session",     "lost content",    "wrong clock",
                             "mass-change alarm", "backlog warning"};
  static_assert(names.size() == kSafeguards);
  return names[static_cast<std::size_t>(safeguard)];
}

// ---- the events

void Safeguards::on_step(const Step& step) {
  steps_.push_back(step);
  if (step.verb == Verb::log_in) login_us_.try_emplace(step.path, world_.queue.now_us());
  if (step.verb == Verb::power) last_power_loss_us_ = world_.queue.now_us();
}

bool Safeguards::has_had_event(Safeguard safeguard, std::size_t node,
                               const std::string& path) const {
  constexpr std::size_t kMissingFilesMin = 100;          // as recovery.md promises
  constexpr std::uint64_t kSlowLinkBytesMs = 1'000;      // a few files take it a minute
  constexpr std::uint64_t kSlowDiskUs = 10 * kSecondUs;  // for one of each file's several jobs
  const Conditions& conditions = world_.conditions;
  const bool is_disk_full = conditions.disk_bytes != 0 || has_step({Verb::full});
  switch (safeguard) {
    case Safeguard::fork_restart:
    case Safeguard::fork_rewrite:
      // A node of the next release sends another member record than it stores (next_release.h), so
      // it really has two entries with one dot, and so has a copy of it.
      return was_reverted(node) || (node < 64 && (conditions.next_release >> node & 1) != 0) ||
             (conditions.next_release != 0 && has_step({Verb::clone}, node));
    case Safeguard::power_loss_recovery:
      return has_step({Verb::power}, node) || was_restored(node);
    case Safeguard::old_copy:
      return was_restored(node) || has_step({Verb::new_disk}, node);
    case Safeguard::restore_report:
      return was_restored(node);
    case Safeguard::origin_question:
      return std::ranges::any_of(steps_, [&](const Step& step) {
        return step.verb == Verb::roll_back && step.node == node &&
               (step.to == "folder" || step.to == "home");
      });
    case Safeguard::missing_files_stop:
      return removals_by(node) >= kMissingFilesMin || was_restored(node);
    case Safeguard::folder_stop:
      return conditions.disk_bytes != 0 || was_restored(node) ||
             has_step({Verb::full, Verb::broken, Verb::glitch}, node);
    case Safeguard::repeated_deletion:
      return was_removed_long_ago(path);
    case Safeguard::ended_session:
      return may_have_ended(path);
    case Safeguard::lost_content:  // a writer that ignores a file does not hand it out any more
      return was_restored() || has_step({Verb::power, Verb::evict, Verb::leave, Verb::give_up,
                                         Verb::rot, Verb::ignore});
    case Safeguard::wrong_clock:
      return has_step({Verb::clock});
    case Safeguard::mass_change_alarm:
      return is_disk_full || was_restored(node) ||
             longest_series_by(node) >= conditions.mass_change_files;
    case Safeguard::backlog_warning:
      return is_disk_full || conditions.rate_bytes_ms < kSlowLinkBytesMs ||
             world_.history.writes().size() * conditions.job_us_max >= kSlowDiskUs ||
             has_step({Verb::choke, Verb::slow, Verb::clock});
  }
  return false;
}

// Returns whether the path was removed so long ago that its tombstone may have been collected.
bool Safeguards::was_removed_long_ago(const std::string& path) const {
  constexpr std::uint64_t kRememberedUs = 30 * 86'400 * kSecondUs;  // as limits.md promises
  return std::ranges::any_of(world_.history.writes(), [&](const Write& w) {
    return w.path == path && !w.after && w.at_us + kRememberedUs <= world_.queue.now_us();
  });
}

// A session also ends if its server loses power before any other has heard of it (KNOWN.md).
bool Safeguards::may_have_ended(const std::string& session) const {
  return std::ranges::any_of(steps_, [&](const Step& step) {
    if (step.path != session) return false;
    return step.verb == Verb::log_out ||
           (step.verb == Verb::log_in && has_step({Verb::power}, step.node) &&
            !replicated_sessions_.contains(session));
  });
}

// Returns whether a power loss may have left a copy of the session without a record, and that copy
// can be an hour old. A node that has not heard of the session cannot tell it from an ended one.
bool Safeguards::may_be_old_orphan(const std::string& session) const {
  constexpr std::uint64_t kOrphanAgeUs = 3'600 * kSecondUs;
  const auto login = login_us_.find(session);
  return login != login_us_.end() && last_power_loss_us_ >= login->second &&
         login->second + kOrphanAgeUs <= world_.queue.now_us();
}

bool Safeguards::has_step(std::initializer_list<Verb> verbs,
                          std::optional<std::size_t> node) const {
  return std::ranges::any_of(steps_, [&](const Step& step) {
    return std::ranges::count(verbs, step.verb) > 0 && node.value_or(step.node) == step.node;
  });
}

bool Safeguards::was_restored(std::optional<std::size_t> node) const {
  return has_step({Verb::rewind, Verb::clone, Verb::roll_back}, node);
}

bool Safeguards::was_reverted(std::size_t node) const {
  return std::ranges::any_of(steps_, [&](const Step& step) {
    return step.verb == Verb::roll_back && step.node == node && step.to == "memory";
  });
}

std::size_t Safeguards::removals_by(std::size_t node) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      world_.history.writes(), [&](const Write& w) { return w.node == node && !w.after; }));
}

void Safeguards::on_rest(std::size_t node) {
  rests_[node].push_back(world_.history.writes().size());
}

// Returns the most paths that the node's applications have changed between two of its rests.
std::size_t Safeguards::longest_series_by(std::size_t node) const {
  const auto rests = rests_.find(node);
  std::set<std::string> paths;
  std::size_t longest = 0;
  for (const Write& w : world_.history.writes()) {
    if (rests != rests_.end() && std::ranges::binary_search(rests->second, w.id)) paths.clear();
    if (w.node == node) paths.insert(w.path);
    longest = std::max(longest, paths.size());
  }
  return longest;
}

// ---- the actions

void Safeguards::on_action(Safeguard safeguard, std::size_t node, const std::string& text) {
  // An event cannot be taken back, so only the first action needs a verdict.
  if (!judged_.insert({safeguard, node}).second) return;
  world_.stats.safeguards.insert(safeguard);
  if (has_had_event(safeguard, node)) return;
  world_.violation(kChecker,
                   fmt::format("{} without its event, on n{}: {}", name_of(safeguard), node, text));
}

void Safeguards::on_version(std::size_t node, const Record& version) {
  const bool is_dated = origin_of(version).hlc.ms() > 0;  // what a power loss has left is not
  if (version.folder == kSessionFolder && version.content.kind == Kind::file && is_dated)
    replicated_sessions_.insert(version.path);
  if (version.cause != Cause::repeat) return;
  const Safeguard safeguard =
      version.folder == kSessionFolder ? Safeguard::ended_session : Safeguard::repeated_deletion;
  world_.stats.safeguards.insert(safeguard);
  if (has_had_event(safeguard, node, version.path)) return;
  // A tombstone without a date loses to every version that a user has written, so it deletes only
  // the orphan. Sessions::check() demands that the session itself survives.
  if (version.folder == kSessionFolder && !is_dated && may_be_old_orphan(version.path)) return;
  world_.violation(kChecker, fmt::format("{} without its event: n{} sends the deletion of {}",
                                         name_of(safeguard), node, version.path));
}

void Safeguards::on_log_line(std::size_t node, const LogLine& line) {
  static constexpr std::pair<std::string_view, Safeguard> kSigns[] = {
      {"the machine was reverted to a snapshot", Safeguard::fork_restart},
      {"as after a revert to a snapshot", Safeguard::fork_rewrite},
      {"recovering from a power loss", Safeguard::power_loss_recovery},
      {"no server has its latest version", Safeguard::lost_content},
      {"chrony or ntpd", Safeguard::wrong_clock},
      {"a wrong clock had dated changes", Safeguard::wrong_clock},
  };
  for (const auto& [words, safeguard] : kSigns) {
    if (line.text.find(words) != std::string::npos) on_action(safeguard, node, line.text);
  }
}

void Safeguards::on_stopped(std::size_t node, const FolderStopped& stop,
                            const std::string& origin_question) {
  if (stop.reason.empty() || stop.paused) return;
  Safeguard safeguard = Safeguard::folder_stop;
  if (stop.reason.ends_with("--accept-deletions")) safeguard = Safeguard::missing_files_stop;
  if (stop.reason == origin_question) safeguard = Safeguard::origin_question;
  on_action(safeguard, node, stop.reason);
}

void Safeguards::inspect(Node& node) {
  if (!node.running()) return;
  const std::size_t number = node.number();
  for (const ProblemView& problem : node.replica().problems()) {
    if (problem.kind == ProblemKind::backlog)
      on_action(Safeguard::backlog_warning, number, problem.text);
  }
  for (const MassChange& alarm : node.replica().history_summary(1).alarms) {
    for (std::size_t writer = 0; writer < world_.schedule.nodes; ++writer) {
      if (node_id(writer) != alarm.writer) continue;
      on_action(Safeguard::mass_change_alarm, writer, fmt::format("{} files", alarm.files));
    }
  }
  if (const std::string report = node.restore_report(); !report.empty())
    on_action(Safeguard::restore_report, number, report);
}

void Safeguards::on_old_copy(std::size_t node) {
  on_action(Safeguard::old_copy, node, "its files lose against those of the cluster");
}

}  // namespace syncline::sim
