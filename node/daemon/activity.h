#pragma once
#include "node/daemon/replica_driver.h"
#include "node/loop/clock.h"
#include "protocol/control/status.h"

namespace syncline {

// Measures uploads: how many there are, how long they take, and when this node will have caught up.
//
// The time to reach everybody is measured by the writer, with a `wait` for a few uploads a second.
// So it needs no agreement of clocks, and costs the other uploads nothing.
class Activity final : private IndexListener {
 public:
  explicit Activity(ReplicaDriver& driver) : driver_(driver) {}

  void open() { driver_.index().add_listener(*this); }  // call after ReplicaDriver::open()
  void poll();                                          // call every turn
  void end_wait(std::uint64_t id);                      // ignores the waits of others

  // Returns this node's measurements since the last call, for its peers.
  std::vector<std::uint64_t> take_latencies() { return std::exchange(unreported_us_, {}); }
  // Adds a measurement of any member to the present minute.
  void add_latency(std::uint64_t us);

  Progress progress() const;
  // Fills in the minutes and the histograms.
  void add_to(StatusReply& status) const;

 private:
  struct Minute {
    std::uint64_t uploads = 0, bytes = 0, slowest_us = 0;
    std::vector<std::uint64_t> latencies_us;
  };
  struct Sample {
    FolderId folder = 0;
    std::string path;
    Clock::time_point written;
  };
  void on_entry(FolderId folder, std::string_view path, const PathEntry& was,
                const PathEntry& is) override;
  Minute& minute_at(std::uint64_t wall_ms);
  std::uint64_t changes_left() const;
  void count_bytes(Progress& progress) const;
  void measure_rate(Clock::time_point now);

  ReplicaDriver& driver_;
  std::map<std::uint64_t, Minute> minutes_;  // by minutes since 1970
  LatencyHistogram everywhere_, arrival_;
  std::uint64_t own_uploads_ = 0;

  std::optional<Sample> next_sample_;
  Clock::time_point sample_due_{};
  std::map<std::uint64_t, Clock::time_point> waits_;  // by id, so the oldest comes first
  std::vector<std::uint64_t> unreported_us_;

  std::uint64_t applied_ = 0, applied_bytes_ = 0;  // since this node last lacked nothing
  std::deque<std::pair<Clock::time_point, std::uint64_t>> applied_at_;  // of the last seconds
};

}  // namespace syncline
