#include "node/replica/peers/push_window.h"

#include <algorithm>

#include "protocol/limits.h"

namespace syncline::core {

constexpr std::uint64_t kMaxWindowRttMs = 1'000;
// More would overflow the send queue, and the files would have to be requested and read again.
constexpr std::size_t kMaxFlightBytes = 16 << 20;

std::size_t push_cost(const Entries::Item& item) {
  const auto* record = std::get_if<Record>(&item.entry);
  if (!record) return 0;
  if (item.attachment) return push_cost(item.attachment->bytes.size());
  const bool is_small_file = record->content.kind == Kind::file && !record->revision &&
                             record->content.size <= limits::inline_content_bytes;
  return is_small_file ? push_cost(0) : 0;
}

static PathKey flow_of(FolderId folder, std::string_view path) {
  const std::size_t slash = path.find('/');
  return {folder, std::string(slash == std::string_view::npos ? "" : path.substr(0, slash))};
}

void PushWindow::add(std::uint64_t seq, FolderId folder, std::string_view path, std::size_t cost) {
  const auto flow = flows_.try_emplace(flow_of(folder, path)).first;
  pushes_.push_back({seq, flow, cost, added_bytes_});
  flow->second += cost;
  bytes_ += cost;
  added_bytes_ += cost;
}

void PushWindow::release(std::uint64_t seq, std::uint64_t now_ms, std::uint64_t rtt_ms) {
  for (; !pushes_.empty() && pushes_.front().seq <= seq; pushes_.pop_front()) {
    const Push& push = pushes_.front();
    released_seq_ = push.seq;
    bytes_ -= push.bytes;
    push.flow->second -= push.bytes;
    if (push.flow->second == 0) flows_.erase(push.flow);
    if (last_round_trip_.empty() || last_round_trip_.back().at_ms != now_ms)
      last_round_trip_.push_back({now_ms});
    last_round_trip_.back().bytes += push.bytes;
    round_trip_bytes_ += push.bytes;
  }
  while (!last_round_trip_.empty() &&
         last_round_trip_.front().at_ms + std::min(rtt_ms, kMaxWindowRttMs) <= now_ms) {
    round_trip_bytes_ -= last_round_trip_.front().bytes;
    last_round_trip_.pop_front();
  }
}

// With twice the estimate, the window doubles in each round trip until a long line is full.
std::size_t PushWindow::limit_bytes() const { return queue_bytes_ + 2 * round_trip_bytes_; }

bool PushWindow::is_full_for_all() const { return least_flight_bytes_ > kMaxFlightBytes; }

bool PushWindow::is_full_for(FolderId folder, std::string_view path) const {
  if (bytes_ < limit_bytes()) return false;
  const auto flow = flows_.find(flow_of(folder, path));
  return flow != flows_.end() && flow->second >= limit_bytes() / flows_.size();
}

// A peer acknowledges after a quarter of the queue, so it may well have finished less than that.
bool PushWindow::starves(std::uint64_t seq) const {
  if (bytes_ < limit_bytes()) return false;
  const auto next = std::ranges::upper_bound(pushes_, seq, {}, &Push::seq);
  return next == pushes_.end() || added_bytes_ - next->added_before < queue_bytes_ / 4;
}

void PushWindow::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "PushWindow");
  std::size_t of_flows = 0, of_pushes = 0, released = 0;
  std::uint64_t previous = 0;
  for (const auto& [flow, bytes] : flows_) {
    expect(bytes > 0, "no flow is empty", flow.path);
    of_flows += bytes;
  }
  for (const Push& push : pushes_) {
    expect(previous <= push.seq, "the pushes ascend");
    previous = push.seq;
    of_pushes += push.bytes;
  }
  for (const Released& each : last_round_trip_) released += each.bytes;
  expect(bytes_ == of_flows, "bytes_ is the sum over the flows");
  expect(bytes_ == of_pushes, "bytes_ is the sum over the pushes");
  expect(round_trip_bytes_ == released, "round_trip_bytes_ is the sum over the last round trip");
}

}  // namespace syncline::core
