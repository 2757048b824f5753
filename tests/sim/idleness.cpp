#include "tests/sim/idleness.h"

#include <fmt/format.h>

namespace syncline::sim {

// A new directory waits 5 ms for more of its files. The core's shortest timer is 10 ms.
constexpr std::uint64_t kIdleSampleUs = 2'000, kMaxIdleUs = 8'000;

// A request keeps its sender busy only while the peer works. Waiting for a timer there is idle.
bool IdlenessChecker::is_idle(const Node& node) const {
  return !node.has_jobs() && std::ranges::none_of(nodes_, [&](const auto& peer) {
    return network_.carries(node.number(), peer->number()) ||
           (debts_.is_open(node.number(), peer->number()) && peer->has_jobs());
  });
}

// Returns a pending path whose bytes are in a linked peer's tree, or "".
std::string IdlenessChecker::find_obtainable(const Node& node) const {
  for (const std::string& path : node.index().pending(1, "", SIZE_MAX)) {
    const Content content = node.index().peek(1, path)->live->content;
    const auto has_it = [&](const auto& peer) {
      return peer->running() && network_.is_linked(node.number(), peer->number()) &&
             !peer->index().paths_with(1, content.hash, 1).empty();
    };
    if (content.kind == Kind::file && std::ranges::any_of(nodes_, has_it)) return path;
  }
  return {};
}

void IdlenessChecker::watch() {
  for (const auto& node : nodes_) {
    const std::string path = node->linkable() && is_idle(*node) ? find_obtainable(*node) : "";
    std::uint64_t& idle_us = idle_us_[node->number()];
    idle_us = path.empty() ? 0 : idle_us + kIdleSampleUs;
    if (idle_us <= kMaxIdleUs) continue;
    return world_.violation(
        "no idle node", fmt::format("{} lacks {} and does nothing, at {} ms", node->name(), path,
                                    world_.queue.now_us() / 1000));
  }
  world_.queue.after(kIdleSampleUs, [this] { watch(); });
}

}  // namespace syncline::sim
