#pragma once
#include "protocol/control/status.h"

namespace syncline {

// What a node tells its peers about itself (PROTOCOL.md, "Reports"). It is shown to people, and
// has no effect on what is synced. The functions below are thread-safe.
struct Report {
  static constexpr std::uint8_t kType = 64;  // beyond the types of the replica's messages
  static constexpr std::size_t kMaxLatencies = 64;

  std::string state, reason, version;
  std::vector<FolderId> folders;
  std::uint64_t pending = 0;  // versions that the node knows but does not show yet
  Progress progress;
  std::uint64_t problem_count = 0;
  std::vector<ProblemStatus> problems;
  // How long the node's sampled uploads took to reach everybody, since its last report.
  std::vector<std::uint64_t> latencies_us;
  DiskRoom disk{};
  bool operator==(const Report&) const = default;
};

// Cuts texts and lists to their limits.
Bytes encode_report(const Report& report);
inline bool is_report(BytesView message) { return message.starts_with(char{Report::kType}); }
// Returns nullopt if the message is malformed.
std::optional<Report> decode_report(BytesView message);

}  // namespace syncline
