#include "node/replica/observer/inheritance.h"

#include "protocol/rule.h"
#include "storage/disk/attributes.h"

namespace syncline::core {
namespace {

// Returns the states in which the node itself may have left the path, the likeliest first.
std::vector<DiskState> possible_states(const CrashRecovery& crash, const std::string& path,
                                       const PathEntry& entry) {
  std::vector<DiskState> states;
  for (Content& target : crash.targets_of(path)) states.push_back({std::move(target), {}});
  if (is_on_disk(entry)) states.push_back(entry.disk->state);
  if (exists(entry) && entry.behind()) states.push_back({entry.live->content, {}});
  return states;
}

// Returns what the index has under the old name of a file whose rename the watcher did not report.
std::optional<DiskState> state_before_rename(const FolderScope& folder, const DiskState& found) {
  constexpr std::size_t kMaxCopies = 8;
  for (const auto& path : folder.index.paths_with(folder.id, found.content.hash, kMaxCopies)) {
    DiskState other = disk_state(folder.peek(path));
    // The same content and inode mean a rename. The file keeps the attributes that it had, so that
    // a private file stays private even if this disk has no modes.
    if (RULE(renamed_file_inherits, other.fingerprint.inode == found.fingerprint.inode))
      return other;
  }
  return std::nullopt;
}

// Returns the state that `found` equals, or else the one that it was most likely made from.
const DiskState& origin_of(const DiskState& found, const std::vector<DiskState>& states,
                           const DiskTraits& traits) {
  return *std::ranges::max_element(states, {}, [&](const DiskState& state) {
    const Content completed = inherit_attributes(found, state, traits);
    return std::tuple(completed == state.content, same_but_for_mtime(completed, state.content),
                      same_data(found.content, state.content),
                      found.content.mtime_ns == traits.rounded(state.content.mtime_ns));
  });
}

}  // namespace

Content completed_content(const FolderScope& folder, const CrashRecovery& crash,
                          FirstScan& first_scan, const Observation& seen) {
  const DiskTraits& traits = folder.policy.traits;
  const DiskState& found = seen.disk;
  const PathEntry entry = folder.get(seen.path);
  // This directory was published with default attributes, because a file in it was read first
  // (Publisher::publish_parents()). That guess must not override its real attributes.
  if (RULE(guessed_directory_is_not_inherited,
           shows_version(entry) && entry.disk->state == DiskState{implicit_directory(), {}}))
    return found.content;
  std::vector<DiskState> states = possible_states(crash, seen.path, entry);
  std::erase_if(states, [&](const auto& s) { return s.content.kind != found.content.kind; });
  // A new file may be a renamed one. To keep ordinary uploads cheap, a disk with Unix modes checks
  // that only during the first scan after a restart.
  if (states.empty() && found.content.kind == Kind::file &&
      (!traits.modes || (!folder.scanned && !folder.was_never_scanned()))) {
    if (auto before = state_before_rename(folder, found)) states.push_back(*std::move(before));
  }
  // A directory may have been renamed while the node was down. On a disk without modes, a private
  // one would otherwise be published under its new name with the default mode.
  if (const DiskState* before = first_scan.private_directory(seen);
      RULE(renamed_directory_stays_private, before != nullptr))
    states.insert(states.begin(), *before);
  if (states.empty()) return found.content;
  return inherit_attributes(found, origin_of(found, states, traits), traits);
}

bool lacks_live_metadata(const CrashRecovery& crash, const PathObservation& observation) {
  const PathEntry& entry = observation.entry;
  if (!observation.is_present() || !entry.live || entry.held != Held::no) return false;
  const Content &live = entry.live->content, &found = observation.content();
  if (!same_data(live, found) || same_attributes(live, found)) return false;
  const Content known = disk_state(entry).content;
  const bool was_here = same_data(known, found), interrupted = crash.has_intent(observation.path());
  const auto differs_from_live = [wanted = metadata_of(live)](const Content& content) {
    Metadata metadata = metadata_of(content);
    metadata.mode_assumed = wanted.mode_assumed;
    return metadata != wanted;
  };
  // Folder::apply() sets the owner first and the mode last, so a crash may have left only the mode
  // wrong.
  if (interrupted && was_here && differs_from_live(known)) return true;
  return differs_from_live(found) && (interrupted || (observation.offline && !was_here));
}

}  // namespace syncline::core
