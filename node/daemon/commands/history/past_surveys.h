#pragma once
#include "node/daemon/commands/history/usage_tally.h"
#include "node/daemon/drivers/sliced_work.h"
#include "node/daemon/folders/folders.h"
#include "storage/index/history_table.h"

namespace syncline {

// Answers the questions that need a pass over this node's whole history, in short steps. Each
// method calls `done` exactly once. Loop thread.
class PastSurveys {
 public:
  template <class Reply>
  using Answer = std::function<void(Result<Reply>)>;

  PastSurveys(Loop& loop, ReplicaDriver& driver, const Folders& folders)
      : driver_(driver), folders_(folders), work_(loop) {}

  void usage(const UsageRequest& request, const Answer<UsageReply>& done);
  void chunked_uploads(const Answer<ChunkedUploadsReply>& done);

 private:
  using VisitRow = std::function<void(const HistoryTable&, const HistoryRow&)>;
  void walk(std::vector<FolderId> folders, VisitRow visit, std::function<void()> done);
  UsageEntry entry_of(const UsageTally::Sum& sum, const LocalFolder& folder) const;

  ReplicaDriver& driver_;
  const Folders& folders_;
  SlicedWork work_;
};

}  // namespace syncline
