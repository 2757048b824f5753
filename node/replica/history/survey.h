#pragma once
#include <deque>

#include "node/replica/api/history.h"
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/peers/peers.h"
#include "node/replica/peers/requests.h"

namespace syncline::core {

// Merges the histories of all members and this node's live versions into one stream: paths in
// preorder, and of each path the live version first, then the past ones from the newest on. Holds
// one page per member.
class Survey {
 public:
  // Sends a query to a member, or to this node.
  using Ask = std::function<Request(const NodeId&, HistoryQuery, Requests::Handler<HistoryPage>)>;

  // A member that is silent for `timeout_ms` counts as absent. So does a member that is not linked
  // now, unless `awaits_all`. So does a member whose pages take far too long in total.
  Survey(const FolderScope& folder, const Peers& peers, HistoryQuery query, Ask ask,
         std::uint64_t timeout_ms, bool awaits_all);

  // Which of this node's live versions the stream has. Set it before the first fill().
  enum class Live : std::uint8_t { none, existing, with_tombstones };
  Live live = Live::existing;

  void on_link_up(const NodeId& member);

  // Asks for the pages that are missing. Returns whether next() may be called.
  bool fill();
  // Returns nullopt at the end.
  std::optional<FoundVersion> next();

  // The earliest start of the history of a member that still answers.
  std::optional<std::uint64_t> since_ms() const;
  const std::vector<NodeId>& absent() const { return absent_; }
  // What the members' disks have free, and need for the files that were pending before.
  const std::map<NodeId, HistoryView::SpaceEstimate>& estimates() const { return estimates_; }
  // True if fill() returned false only to keep its step short.
  bool has_local_work() const;

 private:
  struct Source {
    std::deque<std::pair<Bytes, PastVersion>> page;  // with their positions
    Bytes after;
    bool ended = false;
    std::uint64_t since_ms = 0;  // see HistoryPage
    bool is_asked = false;       // or will be, when it links
    Request query;
    std::uint64_t deadline_ms = 0;
    std::uint64_t asked_ms = kNever;  // since when a page is awaited
    std::uint64_t waited_ms = 0;      // for all earlier pages
    bool is_starved() const { return page.empty() && !ended; }
  };
  void ask(const NodeId& member, Source& source);
  void on_page(const NodeId& member, const HistoryPage& page);
  void read_live();

  const FolderScope& folder_;
  const Peers& peers_;
  const HistoryQuery query_;
  const Ask ask_;
  const std::uint64_t timeout_ms_, total_timeout_ms_;
  std::map<NodeId, Source> members_;
  Source live_;  // its `after` is a path
  std::vector<NodeId> absent_;
  std::map<NodeId, HistoryView::SpaceEstimate> estimates_;
};

}  // namespace syncline::core
