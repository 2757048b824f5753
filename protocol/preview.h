#pragma once
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "protocol/error.h"
#include "protocol/record.h"

// The messages of `join --dry-run` (MEMBERSHIP.md, "Dry run"). The new server names its own files,
// so it learns no name of the cluster's. All functions are thread-safe.
namespace syncline {

// With these bounds a query fits limits::message_bytes, and costs the inviter's loop some 10 ms.
inline constexpr std::size_t kPreviewFiles = 4096, kPreviewPathBytes = 512 * 1024;

// The refusal of a node whose index may still lack files of the cluster. It has Error::busy.
inline std::string unfinished_index_refusal(const std::string& server) {
  return "the cluster's files are still being scanned, so it is not known yet which of them this "
         "folder would replace; try again when `syncline status` on " +
         server + " shows that it is ready and no longer scanning, or start with an empty folder";
}
// Calls `ask` until `is_unfinished` no longer takes its answer for that refusal, and returns the
// last answer. Blocks for up to 20 seconds. A small folder is scanned by then, so that a script can
// join right after `init`.
template <class Ask, class IsUnfinished>
auto ask_until_index_is_finished(const Ask& ask, const IsUnfinished& is_unfinished) {
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(500))) {
    auto answer = ask();
    if (!is_unfinished(answer) || std::chrono::steady_clock::now() >= until) return answer;
  }
}

struct PreviewQuery {
  std::string node;                // the name under which the server would join
  std::vector<std::string> paths;  // canonical; at most kPreviewFiles
  bool wants_hashes = false;       // see PreviewAnswer::hash_key
  bool reads_busy = false;         // release 1.8.0 sets JoinReply::is_busy only if this is set
  bool operator==(const PreviewQuery&) const = default;
};

// The live version of a path. A path that the cluster never had counts as deleted at time 0.
struct PreviewVersion {
  Kind kind = Kind::deleted;
  std::uint64_t size = 0;
  std::int64_t mtime_ns = 0;
  std::uint64_t written_ms = 0;  // since the Unix epoch
  Hash128 hash{};                // of a file's bytes or a symlink's target; see hash_key
  bool is_excluded = false;      // the cluster's ignore rules match a file at this path
  bool operator==(const PreviewVersion&) const = default;
};

struct PreviewAnswer {
  std::uint64_t files = 0, bytes = 0;    // of the cluster's whole folder
  std::vector<PreviewVersion> versions;  // one for each path of the query
  // The cluster may have forgotten deletions before this time (ms since the Unix epoch), or 0.
  std::uint64_t forgotten_before_ms = 0;
  std::optional<Key32> hash_key{};  // of the cluster; without it, the versions have no hashes
  bool operator==(const PreviewAnswer&) const = default;
};

Bytes encode_preview_query(const PreviewQuery& query);
Bytes encode_preview_answer(const PreviewAnswer& answer);
// Both fail with Error::invalid, also for a JoinRequest or a JoinReply.
Result<PreviewQuery> decode_preview_query(BytesView bytes);
Result<PreviewAnswer> decode_preview_answer(BytesView bytes);

}  // namespace syncline
