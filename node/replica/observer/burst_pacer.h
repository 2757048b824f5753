#pragma once
#include "node/replica/ledger/folder_scope.h"
#include "node/replica/observer/burst_allowance.h"
#include "node/replica/peers/log_sender.h"

namespace syncline::core {

// The one place that decides whether a read that is due starts or waits. Nothing can overtake a
// small file once it has been read, so a *burst* waits unread, at bulk priority, for as long as the
// workers or the peers do not keep up. Not thread-safe.
class BurstPacer {
 public:
  enum class Verdict : std::uint8_t {
    start,
    skip,        // it is too large for now, but a later read of this priority may start
    join_burst,  // it has to wait at bulk priority
    wait,        // so do all later reads of this priority
  };

  // `folder` and `sender` must outlive the pacer.
  BurstPacer(const FolderScope& folder, const LogSender& sender)
      : folder_(folder), sender_(sender) {}

  // Call once in each step, before decide().
  void begin_step();
  // Judges the next read of that priority. The caller must act on the verdict, because a read that
  // may start has been charged.
  Verdict decide(Priority priority, const PendingRead& read);
  // Returns the monotonic time at which to ask again about the reads that wait, or kNever.
  std::uint64_t next_tick_ms() const { return retry_ms_; }

 private:
  bool must_wait_for_peers(Priority priority, const ReadRequest& request) const;
  bool is_paced(const ReadRequest& request) const;
  bool may_overtake(const ReadRequest& request);

  const FolderScope& folder_;
  const LogSender& sender_;
  BurstAllowance allowance_{folder_.env.options.gossip.push_window_bytes / 2};
  std::uint64_t retry_ms_ = kNever;
  // From this time on, background reads may start although a peer lags. It changes only between
  // steps, so that a whole batch starts.
  std::uint64_t background_due_ms_ = 0, next_background_due_ms_ = 0;
};

}  // namespace syncline::core
