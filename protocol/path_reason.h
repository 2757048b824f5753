#pragma once
#include <cstdint>
#include <optional>
#include <string_view>

// Why a path is as it is on one server. One name serves the log, the user and the tests.
// All functions are thread-safe.
namespace syncline {

enum class PathReason : std::uint8_t {
  // Nothing is left to do.
  synced,
  deleted,
  unknown,
  // The server or the folder.
  server_down,
  no_answer,
  no_folder,
  folder_paused,
  folder_stopped,
  wrong_clock,
  first_scan,
  // From the disk to a version.
  open_for_writing,
  not_read_yet,
  unreadable,
  special_file,
  below_symlink,
  making_delta,
  // Held on purpose.
  ignored,
  receive_only,
  send_only,
  mass_change,
  min_free_space,
  directory_not_empty,
  old_file,
  // From a version to the disk.
  not_received,
  checking,
  directory,
  rule,
  deleted_last,
  queued,
  transfer_queue,
  rename,
  transfer,
  disk_sync,
  applying,
  retrying,
  no_source,
  disk_full,
  cannot_hold,
  stuck,
  unknown_owner,
  entries_behind,
};

struct PathReasonText {
  std::string_view name;    // that of the enumerator
  std::string_view text;    // follows the server's name
  std::string_view advice;  // what to do on that server, or ""; {path} and {folder} stand for names
};
const PathReasonText& text_of(PathReason reason);
// Returns nullopt for a name of a later release.
std::optional<PathReason> path_reason_named(std::string_view name);

inline bool is_settled(PathReason reason) { return reason <= PathReason::unknown; }

}  // namespace syncline
