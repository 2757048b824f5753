#pragma once
#include <deque>

#include "node/replica/api/history.h"
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/peers/peers.h"
#include "node/replica/peers/requests.h"

namespace syncline::core {

// Merges the histories of all members and this node's live (current) versions into one sorted
// stream. The paths come in preorder. For each path the live version comes first, and then the past
// ones from the newest to the oldest. Only one page for each member is kept in memory.
class Survey {
 public:
  // Sends a query to a member, or to this node.
  using Ask = std::function<Request(const NodeId&, HistoryQuery, Requests::Handler<HistoryPage>)>;

  // The survey goes on without a member, and lists it in absent(), if it is silent for
  // `timeout_ms`, or if its pages take far too long in total. A member that is not connected now is
  // absent at once, unless `awaits_all` is set.
  Survey(const FolderScope& folder, const Peers& peers, HistoryQuery query, Ask ask,
         std::uint64_t timeout_ms, bool awaits_all);

  // Which of this node's live versions the stream has. Set it before the first fill().
  enum class Live : std::uint8_t { none, existing, with_tombstones };
  Live live = Live::existing;

  // Skips most of what is not at or below one of the targets, so that a few paths in a large folder
  // cost little. Call it before the first fill().
  void limit_to(const std::vector<HistoryOrder::Target>& targets);

  // Does not ask these members. Call it before the first fill().
  void leave_out(const std::vector<NodeId>& members);

  void on_link_up(const NodeId& member);

  // Asks for the pages that are missing. Returns whether next() may be called.
  bool fill();
  // Returns nullopt at the end.
  std::optional<FoundVersion> next();

  // The earliest start of the history of a member that still answers.
  std::optional<std::uint64_t> since_ms() const;
  const std::vector<NodeId>& absent() const { return absent_; }
  // True for a member that may have changes which it does not publish, because it is down or
  // paused.
  bool may_have_more(const NodeId& member) const;
  // For each member, its free disk space, and the space that it needs for the files that it has yet
  // to receive.
  const std::map<NodeId, HistoryView::SpaceEstimate>& estimates() const { return estimates_; }
  // True if fill() can make progress without waiting for an answer, and should be called again
  // soon.
  bool has_local_work() const;

 private:
  // One input of the merge: a member's history, or this node's live versions.
  struct Source {
    // The versions that next() has not returned yet, each with its history_position().
    std::deque<std::pair<Bytes, PastVersion>> page;
    Bytes after;
    bool ended = false;
    std::uint64_t since_ms = 0;  // when the member's history begins; 0 if it has none
    bool is_asked = false;  // the next page has been requested, or will be when the member connects
    Request query;
    std::uint64_t deadline_ms = 0;
    std::uint64_t asked_ms = kNever;  // since when a page is awaited
    std::uint64_t waited_ms = 0;      // the total time spent waiting for earlier pages
    bool needs_page() const { return page.empty() && !ended; }
  };
  void ask(const NodeId& member, Source& source);
  void on_page(const NodeId& member, const HistoryPage& page);
  void skip_to_scope(Source& source) const;
  void read_live();

  const FolderScope& folder_;
  const Peers& peers_;
  const HistoryQuery query_;
  const Ask ask_;
  const std::uint64_t timeout_ms_, total_timeout_ms_;
  std::map<NodeId, Source> members_;
  Source live_;  // its cursor `after` is a path, and not a history position
  // The subtrees that are read, by the start that the positions of their versions share. None lies
  // in another. `live_scope_` is the one that `live_` has reached.
  std::map<Bytes, std::string> scopes_{{"", query_.path}};
  std::map<Bytes, std::string>::const_iterator live_scope_ = scopes_.begin();
  std::vector<NodeId> absent_;
  std::map<NodeId, HistoryView::SpaceEstimate> estimates_;
};

}  // namespace syncline::core
