#pragma once
#include "protocol/control/status.h"
#include "protocol/folder_place.h"

namespace syncline {

// How long a sampled upload took to reach everybody, and for how many uploads that stands.
struct Latency {
  std::uint64_t us = 0, uploads = 1;
  bool operator==(const Latency&) const = default;
};

// What a node tells its peers about itself (PROTOCOL.md, "Reports"). It is shown to people, and
// has no effect on what is synced. The functions below are thread-safe.
struct Report {
  static constexpr std::uint8_t kType = 64;  // beyond the types of the replica's messages
  static constexpr std::size_t kMaxLatencies = 128;

  std::string state, reason, version;
  std::vector<FolderId> folders;
  std::uint64_t pending = 0;  // versions that the node knows but does not show yet
  Progress progress;
  std::uint64_t problem_count = 0;
  std::vector<ProblemStatus> problems;
  std::vector<Latency> latencies;  // since its last report
  DiskCapacity disk{};
  WallTime sent{};  // by the sender's clock
  // The cluster's folders that the node is not meant to sync; see Folders::declined().
  std::vector<FolderId> declined{};
  // The node's folders that a peer still lacks; see places_that_fit().
  std::vector<FolderPlace> places{};
  std::vector<FolderId> send_only{};  // those of `folders` that get no other server's files
  bool operator==(const Report&) const = default;
};

// Cuts texts and lists to their limits.
Bytes encode_report(const Report& report);
inline bool is_report(BytesView message) { return message.starts_with(char{Report::kType}); }
// Returns nullopt if the message is malformed.
std::optional<Report> decode_report(BytesView message);

}  // namespace syncline
