// The state of a node, as the checkers see it.
#include <fmt/format.h>

#include <algorithm>

#include "storage/folder/version_files.h"
#include "tests/sim/node.h"

namespace syncline::sim {
namespace {

std::optional<State> loser_state(const Content& content, Folder& folder, History& history) {
  if (content.kind == Kind::symlink) return State{FileType::symlink, 0, 0, content.target};
  if (content.kind != Kind::file) return std::nullopt;
  const std::uint32_t mode = history.state_mode(content.mode);
  if (content.size == 0) return State{FileType::file, history.content(""), mode, {}};
  Bytes bytes;
  while (bytes.size() < content.size) {
    const auto size = std::min<std::size_t>(content.size - bytes.size(), limits::range_bytes);
    const auto piece = folder.versions().read(content.hash, bytes.size(), size);
    if (!piece || piece->empty()) return std::nullopt;
    bytes += *piece;
  }
  return State{FileType::file, history.content(bytes), mode, {}};
}

// Returns whether `dot` belongs to another node than the one that made `write`.
bool is_anothers(const Index* index, const Dot& dot, const Write& write) {
  const auto writer = index->get(kClusterFolder, actor_path(dot.actor));
  const auto actor = writer && writer->live
                         ? decode_actor(writer->live->content.target)
                         : Result<Actor>(fail(Error::Code::not_found, "no such actor"));
  return actor && actor->node != node_id(write.node);
}

// Returns whether the version on disk is another node's. Equal bytes then prove nothing about
// `write`.
bool is_anothers(const Index* index, const std::optional<PathEntry>& entry, const Write& write) {
  return entry && entry->disk && entry->disk->dot.seq > 0 &&
         is_anothers(index, entry->disk->dot, write);
}

// A symlink has no bytes apart from its record.
bool knows_link(const Index& index, const Write& write) {
  const auto is = [&](const Record& r) {
    return r.content.kind == Kind::symlink && r.content.target == write.after->target &&
           !is_anothers(&index, r.dot, write);
  };
  const auto entry = index.get(1, write.path);
  const auto listed = index.conflicts_of(1, write.path);
  return (entry && entry->live && is(*entry->live)) ||
         std::any_of(listed.begin(), listed.end(),
                     [&](const Conflict& c) { return !c.resolved && is(c.loser); });
}

}  // namespace

std::optional<Shown> Node::shown(const std::string& path) {
  return read_path(*disk_, world_.history, path);
}
Tree Node::tree() { return read_tree(*disk_, world_.history); }

bool Node::has_bytes(const Conflict& conflict) const {
  const Content& content = conflict.loser.content;
  return content.kind != Kind::file || content.size == 0 ||
         process_->folder->versions().has(content.hash) || may_be_gone(conflict);
}

// The loser's bytes may be missing only if no member has them, however slow the links are.
bool Node::may_be_gone(const Conflict& conflict) const {
  return !anyone_keeps(conflict.loser.content.hash) &&
         world_.history.may_be_gone(conflict.loser.path, [&](const std::string& bytes) {
           return world_.hash_key.hash(bytes) == conflict.loser.content.hash;
         });
}

bool Node::has_conflict_bytes() const {
  const auto open = process_->index->conflicts(1, false, SIZE_MAX);
  return std::all_of(open.begin(), open.end(), [this](const Conflict& c) { return has_bytes(c); });
}

bool Node::seeks_lost_bytes() const {
  const auto open = process_->index->conflicts(1, false, SIZE_MAX);
  return std::any_of(open.begin(), open.end(), [this](const Conflict& c) {
    return c.loser.content.size > 0 && !process_->folder->versions().has(c.loser.content.hash) &&
           may_be_gone(c);
  });
}

bool Node::knows(const Write& write) const {
  const Index* index = process_ ? process_->index.get() : sleeping_.get();
  const auto entry = index ? index->get(1, write.path) : std::nullopt;
  const auto hash = [this](const State& state) {
    return world_.hash_key.hash(world_.history.bytes(state.content));
  };
  if (!write.after) {
    if (!entry || !entry->live || entry->live->content.kind != Kind::deleted) return false;
    const Hash128& of = entry->live->base;  // tells this removal from an earlier one
    const bool of_link = write.before && write.before->type == FileType::symlink;
    // The tombstone may belong to another removal at this path.
    if (of_link && (!of.is_zero() || is_anothers(index, entry->live->dot, write))) return false;
    if (!write.before || write.before->type != FileType::file) return true;
    return of.is_zero() ? !world_.history.was_removed_before(write) : of == hash(*write.before);
  }
  const auto shown = read_path(*disk_, world_.history, write.path);
  // A file that the index does not know was written locally.
  const bool may_be_its = write.node == number_ || (entry && entry->disk);
  if (shown && shown->state == *write.after && may_be_its && !is_anothers(index, entry, write))
    return true;
  if (index && write.after->type == FileType::symlink)
    return !world_.history.was_made_before(write) && knows_link(*index, write);
  if (!index || write.after->type != FileType::file || write.restored) return false;
  const auto kept = disk_->app_bytes(".syncline/versions/" + to_hex(hash(*write.after)));
  if (!kept || *kept != world_.history.bytes(write.after->content))
    return false;  // a loss of power may leave a part of it
  const auto listed = index->conflicts_of(1, write.path);
  // Each loser stands for one write. An equal, earlier write of that node comes first.
  const long earlier = world_.history.was_made_before(write);
  return earlier < std::ranges::count_if(
                       listed,
                       [&](const Conflict& c) {
                         return !c.resolved && c.loser.content.hash == hash(*write.after) &&
                                world_.history.state_mode(c.loser.content.mode) ==
                                    write.after->mode;
                       });
}

// Returns whether the index knows the path's current state, and thus the result of `write`.
bool Node::is_recorded(const Write& write) const {
  if (const auto shown = read_path(*disk_, world_.history, write.path))
    return is_told(write.path, shown->state);
  const auto entry = process_->index->get(1, write.path);
  if (!entry) return true;
  // A pending version may have been applied and then removed.
  if (!entry->disk) return !entry->live || entry->live->content.kind == Kind::deleted;
  return !entry->disk->state.present();
}

bool Node::has_heard_of(const std::string& path) const {
  const Index* index = process_ ? process_->index.get() : sleeping_.get();
  if (index == nullptr) return true;  // without an index, excuse nothing
  const auto entry = index->get(1, path);
  const bool is_coming =
      entry && !entry->disk && entry->live && entry->live->content.kind != Kind::deleted;
  return entry && !is_coming;
}

NodeView Node::view() {
  NodeView out;
  out.name = name_;
  out.number = number_;
  out.mode = mode_;
  out.windows = is_windows();
  out.unsupported = unsupported();
  out.rules_since_us = rules_since_us_;
  out.tree = read_tree(*disk_, world_.history);
  Process& p = *process_;
  for (const Conflict& c : p.index->conflicts(1, true, SIZE_MAX)) {
    ConflictView v;
    v.path = c.loser.path;
    v.key = fmt::format("{} {}:{}", c.loser.path, to_hex(c.loser.dot.actor).substr(0, 8),
                        c.loser.dot.seq);
    v.resolved = c.resolved;
    if (!c.resolved) v.loser = loser_state(c.loser.content, *p.folder, world_.history);
    if (c.resolved && world_.conditions.history != 0)
      v.past = loser_state(c.loser.content, *p.folder, world_.history);
    if (!c.resolved && !v.loser) v.forgiven = may_be_gone(c);
    out.conflicts.push_back(std::move(v));
  }
  for (const auto& actor : p.index->vector().entries()) {
    for (LogEntry& e : p.index->log(actor.actor, 0, SIZE_MAX, SIZE_MAX))
      out.log.push_back(std::move(e.item));
  }
  return out;
}

}  // namespace syncline::sim
