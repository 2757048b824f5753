#pragma once
#include "node/daemon/drivers/replica_driver.h"
#include "node/daemon/monitoring/median.h"
#include "node/daemon/monitoring/upload_sampler.h"
#include "protocol/control/report.h"

namespace syncline {

// Measures uploads: how many there are, how long they take, and when this node will have caught up.
//
// The time to reach everybody is measured by the writer, with a passive wait for some uploads.
// So it needs no agreement of clocks, and costs the other uploads nothing. A wait does not last
// until a server that is down returns, so the oldest upload that such a server lacks is measured
// again every second. That counts for the slowest time only.
class Activity final : private IndexListener {
 public:
  explicit Activity(ReplicaDriver& driver) : driver_(driver) {}

  void open() { driver_.index().add_listener(*this); }  // call after ReplicaDriver::open()
  void poll();                                          // call every turn
  void end_wait(std::uint64_t id);                      // ignores the waits of others

  // Returns this node's measurements since the last call, for its peers.
  std::vector<Latency> take_latencies() { return std::exchange(unreported_, {}); }
  // Adds a measurement of any member to the present minute.
  void add_latency(const Latency& latency);

  Progress progress() const;
  // Fills in the minutes and the histograms.
  void add_to(StatusReply& status) const;

 private:
  struct Minute {
    std::uint64_t uploads = 0, bytes = 0, slowest_us = 0;
    Median latency_us;
  };
  struct Sample {
    FolderId folder = 0;
    std::string path;
    Clock::time_point written;
    std::uint64_t uploads = 1;  // for how many it stands
  };
  // An upload that servers lack because they are down. Its sample stands for no uploads.
  struct Stranded {
    Sample sample;
    std::vector<NodeId> servers;
    std::optional<Clock::time_point> due;  // of the next measurement; nullopt during one
  };
  std::vector<NodeId> down_among(std::vector<NodeId> members) const;
  void report(const Latency& latency);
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

  UploadSampler sampler_;
  std::vector<Sample> chosen_;             // in this turn
  std::map<std::uint64_t, Sample> waits_;  // by id, so the oldest comes first
  std::vector<Latency> unreported_;
  std::optional<Stranded> stranded_;

  std::uint64_t applied_ = 0, applied_bytes_ = 0;  // since this node last lacked nothing
  std::deque<std::pair<Clock::time_point, std::uint64_t>> applied_at_;  // of the last seconds
};

}  // namespace syncline
