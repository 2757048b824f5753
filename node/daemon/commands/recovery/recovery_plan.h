#pragma once
#include "node/daemon/commands/runs/arrivals.h"

namespace syncline {

// What a RewindRequest applies to, pinned once, so that no symlink can redirect it later.
struct PinnedRecovery {
  // One of HistoryOrder::targets, or the order's only path.
  struct Argument {
    std::string typed;
    std::string pinned;          // the same for a later request
    std::string shown;           // in words
    bool is_known = false;       // it names a path of the folder, so a miss is no misspelling
    bool is_implied = false;     // see Target::Reach; asks only if it selects something
    bool is_everywhere = false;  // it is a pattern that names no folder, and there are several
  };
  struct Part {
    HistoryOrder order;
    std::vector<Argument> arguments{};
    bool needs_measuring = false;  // a first dry run finds the period that the order is to undo
    bool has_selected = true;  // in its latest run; if not, trouble in the folder does not count
    // These are only used in a request for several folders, in which the others go on.
    std::string why_read_only{};  // why this server cannot write to the folder, or ""
    std::string why_skipped{};    // why the folder's history cannot be searched, or ""
  };
  std::vector<Part> parts;  // one for each folder; not empty
  RewindReply reply;        // with the warnings and the refusals so far
};

// Turns requests into orders for the replica, and carries out `syncline approve`. Loop thread.
class RecoveryPlanner : CommandContext {
 public:
  struct Alarm {
    FolderId folder;
    MassChange change;
    bool is_open = true;
  };

  explicit RecoveryPlanner(const CommandContext& context) : CommandContext(context) {}

  // Returns the request as it is meant. The version of a deleted directory stands for the files
  // that were deleted with it, because nobody wants an empty directory back.
  RewindRequest interpret(RewindRequest request) const;
  // Fails if none of the request's paths can be used.
  Result<PinnedRecovery> pin(const RewindRequest& request) const;
  // Finds the one open alarm that fits; "" fits all. Without one, `or_rejected` takes the latest
  // that was rejected within a week. Errors: as for ApproveRequest.
  Result<Alarm> find_alarm(const std::string& folder, const std::string& server,
                           bool or_rejected) const;
  AsyncReply approve(ApproveRequest request, Arrivals& arrivals) const;

 private:
  std::optional<std::uint64_t> end_of_named_removal(const RewindRequest& request) const;
  Result<HistoryOrder> common_order(const RewindRequest& request) const;
  Result<PinnedRecovery> pin_alarm(const RewindRequest& request, HistoryOrder order) const;
  Status add_argument(const RewindRequest& request, const std::string& typed,
                      const HistoryOrder& common, PinnedRecovery& pinned) const;
  Status add_target(const RewindRequest& request, const std::string& typed, Target target,
                    bool is_everywhere, const HistoryOrder& common, PinnedRecovery& pinned) const;
};

// Makes the plan ask, because the argument selects more than it names.
void warn_of_wider_selection(Plan& plan, const PinnedRecovery::Argument& argument,
                             std::string_view why);

}  // namespace syncline
