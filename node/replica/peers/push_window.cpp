#include "node/replica/peers/push_window.h"

namespace syncline::core {

// Added to the size of each file, because even a tiny file costs its receiver time.
constexpr std::size_t kPushOverheadBytes = 4 << 10;

static PathKey flow_of(FolderId folder, std::string_view path) {
  const std::size_t slash = path.find('/');
  return {folder, std::string(slash == std::string_view::npos ? "" : path.substr(0, slash))};
}

void PushWindow::add(std::uint64_t seq, FolderId folder, std::string_view path,
                     std::size_t content_bytes) {
  const std::size_t bytes = content_bytes + kPushOverheadBytes;
  const auto flow = flows_.try_emplace(flow_of(folder, path)).first;
  flow->second += bytes;
  bytes_ += bytes;
  pushes_.push_back({seq, flow, bytes});
}

void PushWindow::release(std::uint64_t seq) {
  for (; !pushes_.empty() && pushes_.front().seq <= seq; pushes_.pop_front()) {
    const Push& push = pushes_.front();
    bytes_ -= push.bytes;
    push.flow->second -= push.bytes;
    if (push.flow->second == 0) flows_.erase(push.flow);
  }
}

bool PushWindow::is_full_for(FolderId folder, std::string_view path) const {
  if (!is_full()) return false;
  const auto flow = flows_.find(flow_of(folder, path));
  return flow != flows_.end() && flow->second >= limit_bytes_ / flows_.size();
}

void PushWindow::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "PushWindow");
  std::size_t of_flows = 0, of_pushes = 0;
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
  expect(bytes_ == of_flows, "bytes_ is the sum over the flows");
  expect(bytes_ == of_pushes, "bytes_ is the sum over the pushes");
}

}  // namespace syncline::core
