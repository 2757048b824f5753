#include "node/replica/observer/holds.h"

#include "protocol/rule.h"

namespace syncline::core {

// The most entries, and the most bytes of their paths, that one tick() checks against new ignore
// rules. The bytes are limited, too, because a long path takes longer to match, and a hostile
// application could use such paths to stall the event loop.
constexpr std::size_t kSweepEntries = 256, kSweepPathBytes = 8 << 10;

// Returns true after the last page.
bool Holds::visit_page(HeldPass& pass) {
  // Most directories have nothing held below them, so the first read is short.
  for (const std::size_t limit : {std::size_t{1}, kSweepEntries}) {
    const auto page = folder_.index.held(folder_.id, pass.cursor, limit);
    for (const std::string& path : page) {
      if (SHORTCUT(!is_at_or_below(path, pass.directory))) return true;
      pass.visit(path, folder_.get(path));
    }
    if (page.size() < limit) return true;
    pass.cursor = page.back();
  }
  return false;
}

// Visits the first page now, and leaves the others to tick(). Replaces a pass with the same id.
void Holds::begin_pass(PassId id, const std::string& directory, Visit visit) {
  HeldPass pass{directory, directory, std::move(visit)};
  if (visit_page(pass)) {
    held_passes_.erase(id);
  } else {
    held_passes_.insert_or_assign(std::move(id), std::move(pass));
  }
}

void Holds::on_rules(std::shared_ptr<const IgnoreRules> rules) {
  Policy& policy = folder_.policy;
  policy.rules = std::move(rules);
  if (policy.rules->text() == folder_.env.load(rules_key()) && !policy.awaits_scan) return;
  folder_.problems.clear_ignored(*policy.rules);
  policy.awaits_scan = true;
  // Save a text that differs from all real rules, so that the sweep starts again after a crash.
  folder_.env.save(rules_key(), Bytes(1, '\0'));
  sweep_ = Sweep{};
}

void Holds::on_scan_finished() {
  if (std::exchange(folder_.policy.awaits_scan, false)) sweep_ = Sweep{{}, true};
  // The folder may no longer be send-only or receive-only, so check what was held for that reason.
  begin_pass({Purpose::change_of_mode, ""}, "",
             [this](const std::string& path, const PathEntry& entry) {
               if (!folder_.scanned)
                 return;  // the folder has stopped, and its next scan begins a new pass
               if (entry.held == Held::unapplied) folder_.paths.update_hold(path);
               // Publish only the local changes from the time when the folder was receive-only. At
               // a path with a peer's unapplied change, the disk has just an outdated version.
               if (RULE(scan_publishes_only_local_changes,
                        entry.held != Held::unpublished || folder_.policy.receive_only()))
                 return;
               if (!entry.disk) return folder_.paths.release(path, Held::unpublished);
               if (!is_on_disk(entry)) return publisher_.remove(path, entry, {.offline = true});
               publisher_.publish({observation_of(path, entry.disk->state), entry, true});
             });
}

bool Holds::tick() {
  folder_.ledger.continue_revivals(folder_.id);
  if (const auto first = held_passes_.begin(); first != held_passes_.end()) {
    if (visit_page(first->second)) held_passes_.erase(first);
  }
  if (!sweep_) return false;
  const bool releases = sweep_->releases;
  auto page = folder_.index.below(folder_.id, "", sweep_->cursor, kSweepEntries);
  std::size_t taken = 0;
  for (std::size_t bytes = 0; taken < page.size() && bytes < kSweepPathBytes; ++taken)
    bytes += page[taken].first.size();
  page.resize(taken);
  for (const auto& [path, entry] : page) {
    // A path that the new rules ignore is held at once. One that was ignored before is released
    // only after a scan, because the index does not know what has happened to it meanwhile.
    if (RULE(new_rules_update_holds, entry.held == Held::ignored
                                         ? releases
                                         : folder_.policy.hold_for(path, entry) == Held::ignored))
      folder_.paths.update_hold(path);
    if (!releases) continue;
    folder_.paths.release(path, Held::kept);
    // While the path was ignored, a peer may have deleted its directory, which it needs again now.
    folder_.ledger.revive_directories(folder_.id, path);
  }
  if (!page.empty()) {
    sweep_->cursor = page.back().first;
    return false;
  }
  if (releases) folder_.env.save(rules_key(), folder_.policy.rules->text());
  sweep_.reset();
  return releases;
}

void Holds::release_below(const std::string& path) {
  const Policy& policy = folder_.policy;
  if ((!policy.receive_only() && !policy.send_only()) || folder_.counts().unapplied == 0) return;
  begin_pass({Purpose::release, path}, path,
             [this](const std::string& below, const PathEntry& entry) {
               if (folder_.policy.hold_for(below, entry) == Held::no)
                 folder_.paths.release(below, Held::unapplied);
             });
}

// The list of held paths also has peers' changes that were not applied.
static bool is_local_change_below(const std::string& top, const std::string& path,
                                  const PathEntry& entry) {
  return !RULE(revert_takes_only_local_changes,
               entry.held != Held::unpublished || !is_at_or_below(path, top));
}

Status Holds::revert(const std::string& path) {
  const PassId id{Purpose::revert, path};
  const auto has_found = std::make_shared<bool>(false);
  begin_pass(id, "", [this, path, has_found](const std::string& held, const PathEntry& entry) {
    if (!is_local_change_below(path, held, entry)) return;
    *has_found = true;
    folder_.paths.revert(held);
  });
  if (*has_found || held_passes_.contains(id)) return {};
  return fail(Error::Code::not_found, "nothing was changed here that could be reverted");
}

}  // namespace syncline::core
