// Simulates `syncline folder remove` and a later `folder add` (node/daemon/folders/folders.cpp).
#include <fmt/format.h>

#include "tests/sim/node.h"
#include "tests/sim/siege.h"

namespace syncline::sim {

namespace {
constexpr std::uint64_t kBusyUs = 100'000;
constexpr std::uint32_t kSite = 33;
}  // namespace

FolderSettings Node::folder_settings() const {
  const Conditions& conditions = world_.conditions;
  HistoryPolicy history = kNoHistory;
  if (conditions.history != 0) history = {.days = conditions.history_days};
  history.mass_change_files = conditions.mass_change_files;
  history.mass_change = static_cast<MassChangeMode>(conditions.history * conditions.mass_change);
  if (conditions.hostile != 0) {
    history.protect_after_seconds = kProtectAfterSeconds;
    history.mass_change_files = 5;
  }
  return {.mode = mode_, .history = history};
}

// Returns whether the index knows every entry on the disk, and every removal.
bool Node::has_seen_all() const {
  const Tree tree = read_tree(*disk_, world_.history);
  for (const auto& [path, shown] : tree) {
    const auto entry = process_->index->get(1, path);
    if (!entry || !entry->disk || !entry->disk->state.present() || !is_told(path, shown.state))
      return false;
    if (has_untold_mode(path, shown.state)) return false;
  }
  for (const auto& [path, entry] : process_->index->below(1, "", "", SIZE_MAX)) {
    if (path != kRootPath && entry.disk && entry.disk->state.present() && !tree.contains(path))
      return false;
  }
  return true;
}

void Node::give_up() {
  if (!linkable() || given_up_ || process_->paused || leaving_ ||
      mode_ != FolderMode::send_receive || application_->holds_any() || !has_seen_all())
    return;
  world_.trace(name_ + " gives the folder up");
  // The node will never see a removal made just before this.
  const auto is_unseen_removal = [this](const Write& w) {
    const auto entry = process_->index->get(1, w.path);
    return !w.after && entry && entry->live && entry->live->content.kind != Kind::deleted &&
           !shown(w.path);
  };
  world_.history.lose(number_, is_unseen_removal, anyone_knows);
  given_up_ = true;
  forgotten_ = false;
  world_.history.set_away(number_, true);
  process_->replica->remove_folder(1, now());
  process_->detector->pause();
  feed(Tick{});
  if (process_) forget_folder();
}

// Waits for running work to end first.
void Node::forget_folder() {
  if ((process_->detector && !process_->detector->closed()) || process_->replica->is_busy(1) ||
      process_->scheduler->running() > 0)
    return later(kBusyUs, [this] { forget_folder(); });
  process_->detector = nullptr;
  std::string after;
  do after = process_->replica->forget_disk(1, after);
  while (!after.empty());
  forgotten_ = true;
  left_ = read_tree(*disk_, world_.history);
  left_at_ = world_.history.writes().size();
  feed(Tick{});
}

void Node::take_up() {
  if (!given_up_ || !process_ || !forgotten_ || application_->holds_any()) return;
  Tree expected = left_;
  const auto& writes = world_.history.writes();
  for (std::size_t i = left_at_; i < writes.size(); ++i) {
    if (writes[i].node != number_) continue;
    if (writes[i].after)
      expected[writes[i].path].state = *writes[i].after;
    else
      expected.erase(writes[i].path);
  }
  const Tree tree = read_tree(*disk_, world_.history);
  for (const auto& [path, shown] : tree) {
    const auto at = expected.find(path);
    if (at == expected.end() || at->second.state != shown.state)
      world_.violation(
          "a folder given up is left alone",
          fmt::format("{} shows {} at {}", name_, world_.history.describe(shown.state), path));
    world_.history.imaged_untold(path, shown.state);
  }
  for (const auto& [path, shown] : expected) {
    if (!tree.contains(path))
      world_.violation("a folder given up is left alone", fmt::format("{} lacks {}", name_, path));
  }
  auto folder = Folder::open(*disk_, world_.hash_key, folder_identity());
  if (!folder) return;
  world_.trace(name_ + " takes the folder up");
  given_up_ = false;
  world_.history.set_away(number_, false);
  process_->folder = std::move(*folder);
  process_->replica->add_folder(1, folder_settings(), now());
  open_folder();
  feed_queued();
}

std::vector<std::string> Node::given_away() {
  std::vector<std::string> out;
  for (const auto& [path, shown] : read_tree(*disk_, world_.history)) {
    // A kill between creating a parent directory and setting its owner may leave the wrong owner.
    // An entry that replaces the directory inherits that owner.
    const auto& writes = world_.history.writes();
    const auto was_directory = [&, &path = path](const Write& w) {
      return is_at_or_below(w.path, path) &&
             (w.path != path || (w.after && w.after->type == FileType::directory));
    };
    if (world_.stats.crashes > 0 && std::any_of(writes.begin(), writes.end(), was_directory))
      continue;
    if (world_.stats.crashes > 0 && shown.state.type == FileType::directory) continue;
    const std::size_t slash = path.rfind('/');
    if (slash != std::string::npos && disk_->app_stat(path.substr(0, slash))->uid != kSite)
      continue;  // as its directory
    if (world_.conditions.owners != 0 && disk_->app_stat(path)->uid != kSite) out.push_back(path);
  }
  return out;
}

void Node::set_owners() {
  if (world_.conditions.owners != 0 || (world_.conditions.windows != 0 && !is_windows()))
    disk_->owned_by(kSite);
}

}  // namespace syncline::sim
