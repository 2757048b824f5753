#pragma once
#include "node/daemon/commands/history/usage_tally.h"
#include "node/daemon/commands/runs/command_context.h"
#include "storage/index/history_table.h"

namespace syncline {

// Answers the questions about the history. Loop thread.
class HistoryCommands : CommandContext {
 public:
  explicit HistoryCommands(const CommandContext& context) : CommandContext(context) {}

  // These ask all members. A reply covers a bounded number of versions, however few of them match.
  AsyncReply versions(HistoryRequest request);
  AsyncReply deleted(DeletedRequest request);  // in deleted_files.cpp
  // These pass over this node's whole history, in short steps. In past_surveys.cpp.
  AsyncReply usage(UsageRequest request);
  AsyncReply chunked_uploads();

 private:
  DeletedEntry entry_of(const PastVersion& version) const;
  // These take a request whose pattern is pinned, and add to a reply that names the folders.
  AsyncReply list_recent(FolderId folder, const DeletedRequest& request, DeletedReply reply);
  DeletedReply page_of(const DeletedRequest& request, DeletedReply reply,
                       const HistoryView& view) const;
  using VisitRow = std::function<void(const HistoryTable&, const HistoryRow&)>;
  Async<Status> walk(std::string folder, VisitRow visit);
  UsageEntry entry_of(const UsageTally::Sum& sum, const LocalFolder& folder) const;
};

}  // namespace syncline
