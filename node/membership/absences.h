#pragma once
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "node/replica/api/events.h"
#include "protocol/member.h"

namespace syncline {

// The replicated value "away/NODE", which says since when a member has been absent. It tells a new
// node not to wait for that member. It is replicated because an absent member is forgotten after a
// day, and no ephemeral node may live long enough to measure that by itself.
struct AwayNote {
  std::uint64_t since_wall_ms = 0;
  bool is_own = false;  // the member wrote it, when it was told to stop
  bool operator==(const AwayNote&) const = default;
};
std::string away_path(const NodeId& node);
Bytes encode_away_note(const AwayNote& note);
std::optional<AwayNote> decode_away_note(BytesView bytes);

// Decides which ephemeral members do not count at present, and which are to be forgotten. Each node
// decides for itself. See MEMBERSHIP.md, "Absent members". Does no I/O. Not thread-safe.
class Absences {
 public:
  static constexpr std::uint64_t kUnlistedMs = 10'000;  // of silence, if discovery agrees
  static constexpr std::uint64_t kSilentMs = 120'000;   // of silence otherwise
  static constexpr std::uint64_t kForgetMs = 24 * 3'600'000;
  static constexpr std::size_t kMaxAbsent = 256;  // beyond that the oldest are forgotten early

  struct Verdicts {
    std::vector<NodeId> absent;   // from now on
    std::vector<NodeId> to_note;  // absent, and without an AwayNote
    std::vector<NodeId> to_forget;
  };

  // Takes the current roster, which has this node first, and the notes by path.
  void update(std::span<const Member> members, const std::map<std::string, Bytes>& notes, Now now);
  // Returns true if the member was absent.
  bool on_link_up(const NodeId& node);
  void on_link_down(const NodeId& node, Now now);
  void on_lookup(std::span<const std::string> addresses, Now now);
  // Call with the members of update(), after each of the calls above and about once a second.
  Verdicts review(std::span<const Member> members, Now now);

  bool is_linked(const NodeId& node) const { return linked_.contains(node); }
  bool is_absent(const NodeId& node) const;
  // True for an absent member that had announced its end.
  bool has_stopped(const NodeId& node) const;

 private:
  struct Watch {
    std::uint64_t heard_ms = 0;  // matters only without a link
    bool absent = false;
    std::optional<AwayNote> note{};
    std::uint64_t next_note_ms = 0;
  };
  std::set<NodeId> unlisted(std::span<const Member> members, Now now) const;
  std::vector<NodeId> overdue(Now now) const;

  std::map<NodeId, Watch> watches_;  // the other current members that are ephemeral
  std::set<NodeId> linked_;
  std::set<std::string> listed_;  // by the last successful lookup
  std::uint64_t listed_until_ms_ = 0, review_ms_ = 0;
};

}  // namespace syncline
