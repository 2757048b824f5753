#include "node/daemon/commands/conflict_commands.h"

#include "node/daemon/folders/command_paths.h"
#include "protocol/arrival.h"
#include "protocol/limits.h"
#include "storage/folder/names.h"
#include "storage/folder/version_files.h"

namespace syncline {

ConflictSide ConflictCommands::side_of(const Record& record) const {
  ConflictSide side;
  side.node = members_.writer_name(record);
  // A file that was found after a power loss has no time of its own.
  side.time = WallTime{record.hlc.ms() > 0 ? record.hlc.ms() : found_ms(record).value_or(0)};
  const Content& c = record.content;
  side.kind = c.kind;
  side.size = c.size;
  side.mode = c.mode;
  side.hash = c.hash;
  side.target = c.target;
  side.mtime =
      WallTime{static_cast<std::uint64_t>(std::max<std::int64_t>(c.mtime_ns, 0) / 1'000'000)};
  return side;
}

ConflictEntry ConflictCommands::entry_of(const Conflict& conflict) const {
  ConflictEntry e;
  e.id = conflict_id(conflict.loser);
  e.folder = folders_.name_of(conflict.loser.folder);
  e.path = conflict.loser.path;
  const auto live = driver_.index().get(conflict.loser.folder, conflict.loser.path);
  if (live && live->live) e.winner = side_of(*live->live);
  e.loser = side_of(conflict.loser);
  e.detected = WallTime{conflict.detected.ms()};
  return e;
}

Result<ControlReply> ConflictCommands::list(const ConflictsRequest& request) const {
  if (const auto f = folders_.named(request.folder); !f) return tl::unexpected(f.error());
  const std::size_t limit = request.limit > 0 ? request.limit : limits::conflicts_listed;
  ConflictsReply reply;
  for (const auto& f : folders_.all()) {
    if (!request.folder.empty() && f->home.name != request.folder) continue;
    reply.total += driver_.index().counts(f->id()).open_conflicts;
    for (const Conflict& c :
         driver_.index().conflicts(f->id(), false, limit - reply.conflicts.size()))
      reply.conflicts.push_back(entry_of(c));
  }
  return reply;
}

Result<Conflict> ConflictCommands::find(const std::string& id) const {
  std::vector<Conflict> found;
  for (const auto& f : folders_.all()) {
    for (Conflict& c : driver_.index().conflicts(f->id(), false, SIZE_MAX))
      if (conflict_id(c.loser).rfind(id, 0) == 0) found.push_back(std::move(c));
  }
  if (found.size() > 1)
    return fail(Error::Code::invalid, id + " matches more than one conflict ID; give more digits");
  if (found.empty())
    return fail(Error::Code::not_found, "no open conflict " + id + "; see: syncline conflicts");
  return std::move(found.front());
}

Result<ControlReply> ConflictCommands::show(const ConflictShowRequest& request) const {
  const auto conflict = find(request.id);
  if (!conflict) return tl::unexpected(conflict.error());
  ConflictShowReply reply;
  reply.conflict = entry_of(*conflict);
  const FolderId id = conflict->loser.folder;
  const std::string root = folders_.find(id)->path();
  const auto folder = folders_.slots()->get(id);
  const auto entry = driver_.index().get(id, conflict->loser.path);
  if (entry && entry->disk && entry->disk->state.present())
    reply.winner_file = root + "/" + conflict->loser.path;
  const Hash128& hash = conflict->loser.content.hash;
  if (folder && conflict->loser.content.kind == Kind::file &&
      folder->folder->versions().has(hash)) {
    const std::string store = folder->fs->store_path();
    reply.loser_file = folder_names::located(store.empty() ? root + "/.syncline" : store,
                                             folder_names::version(hash));
  }
  return reply;
}

// "offer.tar.gz" becomes "offer-ID.tar.gz". All extensions stay as they are, because web servers
// decide by them whether to serve, run or refuse a file.
static std::string name_of_kept_loser(const Record& loser) {
  const std::string name = loser.path.substr(loser.path.rfind('/') + 1);
  const std::size_t dot = std::min(name.find('.', 1), name.size());
  const std::string tail = '-' + conflict_id(loser) + name.substr(dot);
  std::size_t stem = std::min(dot, limits::name_bytes - std::min(tail.size(), limits::name_bytes));
  while (stem > 0 && (name[stem] & 0xc0) == 0x80) --stem;  // cuts between two UTF-8 characters
  return name.substr(0, stem) + tail;
}

Result<ControlReply> ConflictCommands::restore(const ConflictRestoreRequest& request) {
  const auto conflict = find(request.id);
  if (!conflict) return tl::unexpected(conflict.error());
  std::string as = conflict->loser.path;
  const FolderId id = conflict->loser.folder;
  const std::string asked = request.keep_both ? name_of_kept_loser(conflict->loser) : request.as;
  if (!asked.empty()) {
    const auto place = CommandPaths(driver_, folders_).locate_copy(folders_.name_of(id), as, asked);
    if (!place) return tl::unexpected(place.error());
    as = place->path;
  }
  if (!driver_.replica().folder_stopped(id).empty())
    return fail(Error::Code::refused, "the folder is not in service here; see: syncline status");
  const auto folder = folders_.slots()->get(id);
  const Content& content = conflict->loser.content;
  if (content.kind == Kind::file && content.size > 0 &&
      !(folder && folder->folder->versions().has(content.hash))) {
    return fail(Error::Code::busy,
                "this version has not arrived yet; try again, or use the server that wrote it");
  }
  const Record& loser = conflict->loser;
  driver_.post(Tick{});
  const Status s =
      driver_.replica().restore_conflict(id, loser.path, loser.dot, as, current_time());
  return s.map([&] { return RestoreReply{as}; });
}

Result<ControlReply> ConflictCommands::drop(const ConflictDropRequest& request) {
  const auto conflict = find(request.id);
  if (!conflict) return tl::unexpected(conflict.error());
  const Record& loser = conflict->loser;
  driver_.post(Tick{});
  const Status s =
      driver_.replica().drop_conflict(loser.folder, loser.path, loser.dot, current_time());
  return s.map([] { return Done{}; });
}

}  // namespace syncline
