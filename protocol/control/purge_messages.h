#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "protocol/hlc.h"
#include "protocol/ids.h"

// The messages by which a node asks its peers whether they have carried out a purge (PROTOCOL.md,
// "Confirming a purge"). The functions are thread-safe.
namespace syncline {

// What one server may still have of the contents that a purge covers.
struct Remainder {
  enum class What : std::uint8_t {
    nothing,
    unfinished,      // it has not carried out the purge yet
    undeleted,       // the index has forgotten the contents, but they are still on the disk
    unapplied,       // the folder still has the old file at `path`, which is relative to it
    paused,          // the folder is paused
    stopped,         // the folder has stopped
    removed_folder,  // it no longer syncs the folder, but still has the history directory `path`
    recovery_copy,   // a command has set a copy aside at the absolute `path`
    ignored_copy,    // an ignore rule keeps the file at `path` in the folder
  };
  What what = What::nothing;
  std::string path{};
  // The versions that it has erased in its present series of purges. Shows that it makes progress.
  std::uint64_t erased = 0;
  bool operator==(const Remainder&) const = default;
};

struct PurgeQuery {
  FolderId folder = 0;
  std::string path;  // "" for the whole folder
  Hlc ordered;       // the time of the purge, which also tells one purge from another
  // Also asks for ignored files anywhere in the folder that match. If `ordered` is zero, it asks
  // for nothing else.
  std::string pattern{};
  static constexpr std::size_t kMaxPatternBytes = 4'000;  // must fit limits::extension_bytes
  bool operator==(const PurgeQuery&) const = default;
};
struct PurgeAnswer {
  Hlc ordered;  // as in the query
  Remainder remainder;
  bool operator==(const PurgeAnswer&) const = default;
};
using PurgeMessage = std::variant<PurgeQuery, PurgeAnswer>;

bool is_purge_message(BytesView message);
// Cuts the path of an answer to its limit.
Bytes encode_purge_message(const PurgeMessage& message);
// Returns nullopt if the message is malformed.
std::optional<PurgeMessage> decode_purge_message(BytesView message);

}  // namespace syncline
