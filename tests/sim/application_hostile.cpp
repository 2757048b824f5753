// The steps that only a hostile application takes.
#include "tests/sim/application.h"

namespace syncline::sim {

void Application::run_hostile(const Step& step) {
  if (step.verb == Verb::sparse) {
    std::string bytes = fresh_bytes(1);
    bytes.resize(std::max(bytes.size(), static_cast<std::size_t>(step.number)));
    return save(step.path, bytes);
  }
  const auto old = shown(step.path);
  if (!old || old->state.type != FileType::file || holds(step.path)) return;
  if (step.verb == Verb::backdate) {
    disk_.app_set_mtime(step.path, old->mtime_ns - step.number * 1'000'000);
    wrote(step.path, old->state, old->state);
    return note(Change::attributes, step.path);
  }
  if (at(step.to) || !make_parents(step.to)) return;
  disk_.app_link(step.path, step.to);
  wrote(step.to, std::nullopt, old->state);
  note(Change::created, step.to);
}

// No watcher reports the other names of a file.
void Application::wrote_through_links(const std::string& path, const State& before) {
  const auto stat = disk_.app_stat(path);
  if (stat->links <= 1) return;
  for (const auto& [other, now] : read_tree(disk_, history_)) {
    if (other != path && now.inode == stat->fingerprint.inode) wrote(other, before, now.state);
  }
}

}  // namespace syncline::sim
