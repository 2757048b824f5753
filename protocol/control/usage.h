#pragma once
#include <cstdint>
#include <string>
#include <vector>

// The requests that survey this node's history: for `syncline history usage`, and for `doctor`.
namespace syncline {

namespace limits {
inline constexpr std::size_t usage_listed = 1000;
inline constexpr std::uint64_t history_survey_ms = 600'000;  // how long a client should wait
}  // namespace limits

// What the old versions at and below one path take on this node's disk.
struct UsageEntry {
  std::string folder, path;
  bool is_directory = false;
  std::uint64_t bytes = 0, versions = 0;
  std::string rule{};        // that ignores the path, if it looks like a log or a backup
  std::string purge_path{};  // absolute; empty while the folder has a mass-change alarm
  std::string cache_rule{};  // that makes the path a cache, if it looks like one
  bool operator==(const UsageEntry&) const = default;
};
struct UsageReply {
  std::uint64_t bytes = 0, versions = 0;  // of all surveyed folders; only versions with contents
  std::vector<UsageEntry> paths{};        // the largest first; a directory includes all below it
  std::uint64_t path_count = 0;           // listed or not
  bool operator==(const UsageReply&) const = default;
};
// Finds the directories whose old versions take the most space. A file is listed, too, if it has
// several old versions or lies in no directory. A disposable folder counts only towards the totals.
// Fails with Error::not_found for an unknown folder.
struct UsageRequest {
  using Reply = UsageReply;
  std::string folder{};      // name; empty: all
  std::uint32_t limit = 10;  // at most limits::usage_listed
  bool operator==(const UsageRequest&) const = default;
};

// The files of one folder that have grown in steps of equal size.
struct ChunkedUploads {
  std::string folder;
  std::uint64_t files = 0;
  std::string example{};          // the path of one of them
  std::uint64_t chunk_bytes = 0;  // of the example
  bool operator==(const ChunkedUploads&) const = default;
};
struct ChunkedUploadsReply {
  std::vector<ChunkedUploads> folders{};  // only those with several such files
  bool operator==(const ChunkedUploadsReply&) const = default;
};
// Searches the history for uploads that an application has appended chunk by chunk.
struct ChunkedUploadsRequest {
  using Reply = ChunkedUploadsReply;
  bool operator==(const ChunkedUploadsRequest&) const = default;
};

}  // namespace syncline
