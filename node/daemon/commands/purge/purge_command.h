#pragma once
#include "node/daemon/commands/purge/purge_inspector.h"
#include "node/daemon/commands/runs/runs.h"

namespace syncline {

// One `syncline history purge`: gives a PurgeRun its clock and its links, and puts its result into
// words. Loop thread.
class PurgeCommand final : public CommandRun {
 public:
  PurgeCommand(const CommandContext& context, const PurgeRequest& request,
               PurgeInspector& inspector)
      : CommandRun(context), request_(request), inspector_(inspector) {}

  Status take(const PurgeRequest& request);
  static std::optional<Clock::duration> timeout_of(const PurgeRequest& request) {
    return request.timeout_ms == 0 ? std::nullopt : CommandRun::timeout_of(request);
  }

 private:
  AsyncReply carry_out() override;
  ControlReply progress() override { return describe(); }
  bool has_news() const override {
    return request_.dry_run && run_ && run_->phase() == PurgePhase::planned;
  }

  Result<PurgeTarget> find_target() const;
  Status start();
  Coroutines::Wait reach(PurgePhase phase);
  PurgeReply describe() const;
  void add_verdict(PurgeReply& reply) const;

  PurgeRequest request_;  // the first one, but with the latest `dry_run` and `timeout_ms`
  PurgeInspector& inspector_;
  std::optional<PurgeRun> run_;
};

}  // namespace syncline
