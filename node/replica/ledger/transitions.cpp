#include "node/replica/ledger/transitions.h"

#include "protocol/check.h"
#include "protocol/metadata.h"
#include "protocol/rule.h"

namespace syncline::core {

bool is_consistent(const PathEntry& entry) {
  if (!shows_version(entry)) return true;
  return is_on_disk(entry) && entry.live && entry.held != Held::unpublished;
}

PathEntry Transitions::get(const std::string& path) const {
  return index_.get(folder_, path).value_or(PathEntry{});
}

PathEntry Transitions::store(const std::string& path, PathEntry entry) {
  CHECK(is_consistent(entry), path);
  index_.put(folder_, path, entry);
  return entry;
}

void Transitions::store_and_post(const std::string& path, PathEntry entry) {
  store(path, std::move(entry));
  env_.post(folder_, path, PathChanged{});
}

static void clear_disk(PathEntry& entry) {
  entry.disk.reset();
  if (entry.held == Held::kept) entry.held = Held::no;
}

PathEntry Transitions::vacate(const std::string& path) {
  PathEntry entry = get(path);
  if (SHORTCUT(!entry.disk)) return entry;
  clear_disk(entry);
  return store(path, std::move(entry));
}

PathEntry Transitions::show_placeholder(const std::string& path, const DiskState& found) {
  CHECK(found.present(), path);
  PathEntry entry = get(path);
  if (entry.disk == placeholder(found)) return entry;
  entry.disk = placeholder(found);
  return store(path, std::move(entry));
}

PathEntry Transitions::show_version(const std::string& path, const DiskState& found,
                                    const Record& version) {
  CHECK(found.present(), path);
  PathEntry entry = get(path);
  entry.disk = as_version_if_equal(found, version);
  return store(path, std::move(entry));
}

PathEntry Transitions::refresh(const std::string& path, const DiskState& found) {
  PathEntry entry = get(path);
  CHECK(entry.disk && found.present(), path);
  entry.disk->state = found;
  return store(path, std::move(entry));
}

PathEntry Transitions::clear_hold(const std::string& path) {
  PathEntry entry = get(path);
  CHECK(state_of(entry) == PathState::held, path);
  entry.held = Held::no;
  return store(path, std::move(entry));
}

// revert() makes up a tombstone without a version id (dot) to remove a local file. Once applied, it
// must leave the index, because it is not a real version.
static void drop_local_tombstone(PathEntry& entry) {
  if (RULE(local_tombstone_is_dropped, entry.live && entry.live->dot == Dot{})) entry.live.reset();
}

void Transitions::record_applied(const Record& version, const DiskState& result) {
  PathEntry entry = get(version.path);
  drop_local_tombstone(entry);
  clear_disk(entry);
  if (version.content.kind != Kind::deleted) entry.disk = as_version(result, version);
  store_and_post(version.path, std::move(entry));
}

void Transitions::record_moved(const std::string& from, const std::string& to, OnDisk shown) {
  PathEntry source = get(from), target = get(to);
  CHECK(target.live, to);
  clear_disk(source);
  target.disk = std::move(shown);
  store_and_post(from, std::move(source));
  store_and_post(to, std::move(target));
}

void Transitions::record_implicit_directory(const std::string& path, const DiskState& made) {
  PathEntry entry = get(path);
  entry.disk = placeholder(made);
  release_if_equal(entry);
  if (entry.held == Held::no || entry.held == Held::unapplied)
    entry.held = policy_.hold_for(path, entry);
  if (live_kind(entry) == Kind::directory) return store_and_post(path, std::move(entry));
  store(path, std::move(entry));
}

void Transitions::adopt_live(const std::string& path, const DiskState& found) {
  PathEntry entry = get(path);
  CHECK(state_of(entry) == PathState::pending && same_data(entry.live->content, found.content),
        path);
  if (!entry.disk || entry.live->content == found.content)
    entry.disk = as_version_if_equal(found, *entry.live);
  entry.disk->state = found;
  store_and_post(path, std::move(entry));
}

void Transitions::drop_placeholder(const std::string& path) {
  const PathEntry entry = get(path);
  CHECK(shown(entry) == Shown::placeholder, path);
  store_and_post(path, {.live = entry.live});
}

// Makes the file on disk a *placeholder*, which belongs to no version, so that the live version is
// applied again. The version's dot moves into the context (the versions that the file's next writer
// counts as having seen). An edit before that apply is listed as a conflict.
void Transitions::demote_to_placeholder(const std::string& path, PathEntry entry) {
  CHECK(state_of(entry) == PathState::current, path);
  entry.disk->context.raise(std::exchange(entry.disk->dot, {}));
  CHECK(state_of(entry) == PathState::pending, path);
  store_and_post(path, std::move(entry));
}

void Transitions::mark_damaged(const std::string& path, const Hash128& found) {
  PathEntry entry = get(path);
  entry.disk.value().state.content.hash = found;
  demote_to_placeholder(path, std::move(entry));
}

// The entry keeps the names of the user and group, so that a file that an application renames or
// edits before the apply still inherits them.
void Transitions::mark_ownerless(const std::string& path) {
  demote_to_placeholder(path, get(path));
}

void Transitions::hold(const std::string& path, Held why) {
  CHECK(why == Held::unapplied || why == Held::kept, path);
  PathEntry entry = get(path);
  entry.held = why;
  store_and_post(path, std::move(entry));
}

bool Transitions::update_hold(const std::string& path) {
  PathEntry entry = get(path);
  const Held held = policy_.hold_for(path, entry);
  if (std::exchange(entry.held, held) != held && (entry.live || entry.disk))
    store(path, std::move(entry));
  if (held != Held::no) env_.post(folder_, path, PathChanged{});
  return held != Held::no;
}

void Transitions::release(const std::string& path, Held held) {
  const PathEntry* entry = index_.peek(folder_, path);
  if (!entry || entry->held != held) return;
  clear_hold(path);
  env_.post(folder_, path, PathChanged{});
}

// Describes a local change of attributes in a receive-only folder. The change is not published, and
// so has no dot for `mode_by` and `metadata_by`, which name the versions that made a chmod or
// chown. The dot of the version that wrote the data is stored there instead, which the Publisher
// takes to mean an unpublished change.
static Revision held_revision(const OnDisk& before, const Content& found) {
  const Content& known = before.state.content;
  Revision revision = before.revision.value_or(Revision{origin_of(before)});
  revision.mode_bits |= known.mode ^ found.mode;
  // If the folder begins to send later, the chmod must still restrict a peer's newer edit.
  if (RULE(held_chmod_is_remembered, known.mode != found.mode))
    revision.mode_by = revision.origin.dot;
  if (known.metadata != found.metadata) revision.metadata_by = revision.origin.dot;
  return revision;
}

void Transitions::hold_unpublished(const std::string& path, const DiskState& found, Hlc seen) {
  CHECK(policy_.receive_only() && path != kRootPath, path);
  PathEntry entry = get(path);
  const OnDisk before = entry.disk.value_or(OnDisk{});
  entry.disk = placeholder(found);
  entry.disk->context = before.context;
  entry.disk->context.raise(before.dot);
  entry.disk->hlc = std::max(before.hlc, seen);
  const bool was_held = std::exchange(entry.held, Held::unpublished) == Held::unpublished;
  if (same_data(before.state.content, found.content) &&
      (before.dot.seq > 0 || (was_held && before.revision)))
    entry.disk->revision = held_revision(before, found.content);
  if (SHORTCUT(!release_if_equal(entry) && !was_held &&
               release_if_outdated(entry, before.state.content)))
    entry.held = policy_.hold_for(path, entry);
  store_and_post(path, std::move(entry));
}

void Transitions::revert(const std::string& path) {
  PathEntry entry = get(path);
  CHECK(entry.held == Held::unpublished, path);
  entry.held = Held::no;
  // A path that only this node has lacks a live version to go back to. A tombstone without a dot
  // makes the Applier remove it, and is never sent to a peer.
  if (RULE(revert_removes_local_path, !entry.live))
    entry.live = Record{.folder = folder_, .path = path};
  if (!exists(entry) && !is_on_disk(entry)) entry.disk.reset();
  store_and_post(path, std::move(entry));
}

}  // namespace syncline::core
