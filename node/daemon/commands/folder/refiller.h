#pragma once
#include "node/daemon/commands/runs/runs.h"
#include "node/folder/recovery/suspect_tree.h"

namespace syncline {

// Carries out `syncline folder refill`. While the folder is paused, the index forgets every entry
// that is not exactly a version, and then all that the index does not know leaves the tree. So the
// scan after the pause finds nothing to publish, and the applier fetches what is missing.
//
// After an error or a crash the folder stays paused, and a second run does the rest.
class Refiller final : public CommandRun {
 public:
  static constexpr bool kIsExclusive = true;

  Refiller(const CommandContext& context, const RefillRequest& request)
      : CommandRun(context), name_(request.name) {}

  Status take(const RefillRequest& request) const;

 private:
  AsyncReply carry_out() override;
  ControlReply progress() override { return reply_; }
  bool has_source() const;
  Status pause_folder();
  Status check_closed() const;
  Async<Status> disown_differences(SuspectTree& tree);
  void disown(const SuspectTree::Inspection& inspection);
  Async<Status> sweep(SuspectTree& tree);
  Async<Status> clean();
  Async<Status> await_files();

  const std::string name_;
  FolderId folder_ = 0;
  RefillReply reply_;
};

}  // namespace syncline
