#include "tests/sim/sessions.h"

#include <fmt/format.h>

namespace syncline::sim {

void Sessions::perform(const Step& step) {
  Node& node = *nodes_[step.node];
  const bool is_new = step.verb == Verb::log_in;
  if (world_.conditions.sessions == 0 || !node.powered() || is_new == sessions_.contains(step.path))
    return;
  const auto shown = node.session(step.path);
  if (!is_new && !shown) return;
  Session& session = sessions_[step.path];
  const bool is_stale = !is_new && (session.has_ended || *shown != session.bytes);
  session.used_us[step.node] = world_.queue.now_us();
  if (step.verb == Verb::renew) return node.touch_session(step.path);
  if (step.verb == Verb::log_out) {
    // A deletion can lose against a write that it has not seen.
    session.may_last |= is_stale && !session.has_ended;
    session.has_ended = true;
    return node.remove_session(step.path);
  }
  session.may_last |= is_stale;
  session.bytes = fmt::format("{} at {}", node.name(), world_.queue.now_us());
  node.write_session(step.path, session.bytes);
}

void Sessions::before_setback(const Step& step) {
  constexpr std::uint64_t kUnsyncedUs = 15 * kSecondUs;
  const bool is_revert = step.verb == Verb::roll_back;
  for (auto& [name, session] : sessions_) {
    // A node cannot tell a session with a reused dot from one that has ended.
    session.may_end |= is_revert;
    const auto has_it = [&, &name = name](const auto& node) {
      return node->number() != step.node && node->session(name);
    };
    session.may_end |= step.verb == Verb::power && std::ranges::none_of(nodes_, has_it);
    const auto used = session.used_us.find(step.node);
    if (used == session.used_us.end()) continue;
    // The simulated disk is synced only by a running node.
    const bool is_unsynced =
        !nodes_[step.node]->running() || world_.queue.now_us() < used->second + kUnsyncedUs;
    session.may_end |= is_unsynced && step.verb == Verb::power;
    session.may_last |= is_unsynced;
  }
}

void Sessions::check(const std::vector<Node*>& members) const {
  for (const auto& [name, session] : sessions_) {
    const auto first = members.front()->session(name);
    const auto differs = [&, &name = name](Node* node) { return node->session(name) != first; };
    if (const auto other = std::ranges::find_if(members, differs); other != members.end()) {
      world_.violation(kChecker, fmt::format("{} and {} differ at {}", members.front()->name(),
                                             (*other)->name(), name));
    } else if (first && session.has_ended && !session.may_last) {
      world_.violation(kChecker, name + " has ended, and is back");
    } else if (!first && !session.has_ended && !session.may_end) {
      world_.violation(kChecker, name + " is gone, although its user has not logged out");
    }
    world_.stats.ended_sessions += session.has_ended && !session.may_last;
  }
}

}  // namespace syncline::sim
