#include "tests/sim/agreements.h"

#include <fmt/format.h>

namespace syncline::sim {

// Returns the file or link at the path, without its mode.
static std::optional<State> data_at(const Tree& tree, const std::string& path) {
  const auto shown = tree.find(path);
  if (shown == tree.end() || shown->second.state.type == FileType::directory) return std::nullopt;
  State state = shown->second.state;
  state.mode = 0;
  return state;
}

void Agreements::add(Tree tree) {
  const History& history = world_.history;
  Agreement& agreed = agreed_.emplace_back(Agreement{std::move(tree), history.writes().size()});
  for (const Write& w : history.writes()) {
    if (!history.has_heard_of(0, w.path)) agreed.unheard.insert(w.path);
  }
}

void Agreements::check(const Tree& last) const {
  for (const Agreement& agreed : agreed_) {
    Tree both = agreed.tree;
    both.insert(last.begin(), last.end());
    for (const auto& [path, shown] : both) check_path(agreed, last, path);
  }
}

void Agreements::check_path(const Agreement& agreed, const Tree& last,
                            const std::string& path) const {
  // A write that only a snapshot knows is published when the snapshot comes back.
  const auto is_news = [&](const Write& w) {
    return (w.id >= agreed.writes ||
            (w.imaged_untold && (w.forgiven || agreed.unheard.contains(w.path)))) &&
           (is_at_or_below(w.path, path) || is_at_or_below(path, w.path));
  };
  if (std::ranges::any_of(world_.history.writes(), is_news)) return;
  ++world_.stats.agreed_paths;
  const auto before = data_at(agreed.tree, path), after = data_at(last, path);
  if (before == after) return;
  world_.violation("an old copy is no news",
                   fmt::format("{} was {}, and is {} although nobody has written it", path,
                               world_.history.describe(before), world_.history.describe(after)));
}

}  // namespace syncline::sim
