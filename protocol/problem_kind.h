#pragma once
#include <cstdint>
#include <span>
#include <string_view>

#include "protocol/error.h"

// The kinds of problems that `status` lists. Decisions go by the kind, never by a problem's text.
// `status`, `doctor`, JSON, the metrics and the manual share this table. Thread-safe.
namespace syncline {

enum class ProblemKind : std::uint8_t {
  cloned_server,
  readable_key,
  revocation_flood,
  folder_stopped,
  disk_full,
  read_only_disk,
  damaged_file,
  restored_backup,
  watch_limit,
  mass_change,
  wrong_clock,
  disk_error,
  disk_quota,
  stalled,
  backlog,
  missing_folder,
  permission_denied,
  missing_content,
  refused_changes,
  refused_uploads,
  health_port,
  membership,
  discovery,
  start_limit,
  index_space,
  history_space,
  lost_history,
  unwatched,
  folder_owner,
  unsafe_path,
  hook,
  ignore_rules,
  unknown_owner,
  private_directory,
  folder_paused,
  one_way,
  old_release,
  useless_rule,
  old_file,
  repeated_conflicts,
  other_mount,
  unread_file,
  unsupported_file,
  stuck_path,
  unknown,
};

enum class Severity : std::uint8_t {
  note,     // about one path, or harmless for now
  warning,  // about a folder or a server
  bad,      // `doctor` fails
};
std::string_view severity_name(Severity severity);

struct ProblemTraits {
  ProblemKind kind;
  std::string_view name;  // that of the enumerator
  Severity severity;
  bool leaves_rewind_unverified;  // the disk may differ from what the index says
  std::string_view advice;
};
std::span<const ProblemTraits> problem_kinds();
const ProblemTraits& traits_of(ProblemKind kind);
// Also takes an old name. Returns ProblemKind::unknown for a name of a later release.
ProblemKind problem_kind_named(std::string_view name);
// Returns the kind of problem that a path has if reading or writing it fails with this error.
ProblemKind problem_kind_of(const Error& error);

}  // namespace syncline
