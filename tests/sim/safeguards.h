#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/replica/api/events.h"
#include "tests/sim/schedule.h"

namespace syncline::sim {

struct World;
class Node;

// The entries of node/INVARIANTS.md whose action a simulated node can show.
enum class Safeguard : std::uint8_t {
  fork_restart,
  fork_rewrite,
  power_loss_recovery,
  old_copy,
  origin_question,
  missing_files_stop,
  folder_stop,
  restore_report,
  repeated_deletion,
  ended_session,  // the three entries that delete a session, whose tombstones look alike
  lost_content,
  wrong_clock,
  mass_change_alarm,
  backlog_warning,
};
inline constexpr std::size_t kSafeguards = static_cast<std::size_t>(Safeguard::backlog_warning) + 1;
const char* name_of(Safeguard safeguard);

// Checks that safeguards keep still: one that acts in a schedule without its event is a failure.
// Whether the event has happened is decided by the steps and by the applications' writes, and never
// by what a node believes.
class Safeguards {
 public:
  static constexpr const char* kChecker = "safeguards keep still";

  explicit Safeguards(World& world) : world_(world) {}

  void on_step(const Step& step);
  // Call this when a long time passes while the node runs, so that it has published all its writes.
  void on_rest(std::size_t node);

  // These find the actions: in a node's log, in the state of its folders, and in its status.
  void on_log_line(std::size_t node, const LogLine& line);
  void on_stopped(std::size_t node, const FolderStopped& stop, const std::string& origin_question);
  void on_old_copy(std::size_t node);
  void inspect(Node& node);
  // Call this for each version that `node` sends. Judges every tombstone that a safeguard writes.
  void on_version(std::size_t node, const Record& version);

 private:
  // `node` is the one that acts, except for an alarm, where it is the one that is accused.
  void on_action(Safeguard safeguard, std::size_t node, const std::string& text);
  // `path` matters only for the safeguards that delete a file.
  bool has_had_event(Safeguard safeguard, std::size_t node, const std::string& path = "") const;
  bool was_removed_long_ago(const std::string& path) const;
  bool may_have_ended(const std::string& session) const;
  bool may_be_old_orphan(const std::string& session) const;
  bool has_step(std::initializer_list<Verb> verbs, std::optional<std::size_t> node = {}) const;
  bool was_restored(std::optional<std::size_t> node = {}) const;
  bool was_reverted(std::size_t node) const;
  std::size_t removals_by(std::size_t node) const;
  std::size_t longest_series_by(std::size_t node) const;

  World& world_;
  std::vector<Step> steps_;  // that have been performed
  // By node: the number of all writes at each of its rests.
  std::map<std::size_t, std::vector<std::size_t>> rests_;
  std::set<std::string> replicated_sessions_;
  std::map<std::string, std::uint64_t> login_us_;  // by session
  std::optional<std::uint64_t> last_power_loss_us_;
  std::set<std::pair<Safeguard, std::size_t>> judged_;  // each with its node
};

}  // namespace syncline::sim
