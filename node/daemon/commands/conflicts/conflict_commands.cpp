#include "node/daemon/commands/conflicts/conflict_commands.h"

#include <fmt/format.h>

#include "protocol/arrival.h"
#include "protocol/codec.h"
#include "protocol/limits.h"
#include "storage/folder/names.h"
#include "storage/folder/version_files.h"

namespace syncline {

// A reply is encoded in one step of the loop, which takes about 20 ms for this many.
constexpr std::size_t kConflictsOfAPage = 1'000;

ConflictCommands::ConflictCommands(const CommandContext& context, Arrivals& arrivals)
    : CommandContext(context), arrivals_(arrivals) {
  work_.keep(load_ids());
}

// Begins once the loop runs, so that the first command need not wait for it.
Async<bool> ConflictCommands::load_ids() {
  do {
    co_await work_.pause();
  } while (!ids_.load());
  co_return true;
}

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

std::string ConflictCommands::origin_of_conflict(const Conflict& conflict,
                                                 const ConflictEntry& entry) const {
  const bool is_changed_since =
      conflict.winner.seq > 0 && conflict.winner != winner_of(key_of_conflict(conflict));
  const std::string rival = is_changed_since ? name_of(conflict.winner.actor) : entry.winner.node;
  const std::string origin =
      rival == entry.loser.node ? fmt::format("changed twice on {}, independently", rival)
                                : fmt::format("changed on both {} and {}", rival, entry.loser.node);
  const bool names_later = is_changed_since && !entry.winner.node.empty();
  return names_later ? origin + ", and later again on " + entry.winner.node : origin;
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
  e.origin = origin_of_conflict(conflict, e);
  return e;
}

Dot ConflictCommands::winner_of(const ConflictKey& key) const {
  const PathEntry* entry = driver_.index().peek(key.folder, key.path);
  return entry && entry->live ? entry->live->dot : Dot{};
}

Status ConflictCommands::check_in_service(FolderId folder) const {
  const std::string why = driver_.replica().folder_stopped(folder);
  if (why.empty()) return {};
  const LocalFolder* local = folders_.find(folder);
  const char* state = local && local->home.paused ? "paused" : "not in service";
  return fail(Error::Code::refused, fmt::format("the folder is {} here: {}", state, why));
}

static std::string conflict_cursor(const ConflictKey& key) {
  Writer w;
  w.u32(key.folder), write(w, key.loser), w.raw(key.path);
  return to_hex(w.data());
}

static std::optional<ConflictKey> parse_conflict_cursor(const std::string& text) {
  if (text.empty()) return ConflictKey{};
  const Bytes bytes = from_hex(text).value_or("");
  Reader r(bytes);
  ConflictKey key;
  key.folder = r.u32();
  key.loser = read_dot(r);
  key.path = r.raw(r.left());
  return r.done() ? std::optional(key) : std::nullopt;
}

Async<Status> ConflictCommands::list_by_path(ConflictSelection& selection, std::size_t limit,
                                             ConflictsReply& reply) {
  ConflictKey last;
  co_return co_await selection.for_each([&](const Conflict& conflict) {
    if (reply.conflicts.size() == limit) {
      reply.next = conflict_cursor(last);
      return false;
    }
    reply.conflicts.push_back(entry_of(conflict));
    last = key_of_conflict(conflict);
    return true;
  });
}

AsyncReply ConflictCommands::list(ConflictsRequest request) {
  const std::size_t most =
      request.paged || request.newest_first ? kConflictsOfAPage : limits::conflicts_listed;
  const std::size_t limit = request.limit > 0 ? std::min<std::size_t>(request.limit, most) : most;
  if (!request.newest_first && (!request.search.empty() || request.offset > 0))
    co_return fail(Error::Code::invalid, R"("search" and "offset" need "newest_first")");
  const auto after = parse_conflict_cursor(request.newest_first ? "" : request.after);
  if (!after) co_return fail(Error::Code::invalid, "\"after\" is not from an earlier reply");
  ConflictSelection selection(*this, ids_, {request.folder, request.names, request.names.empty()},
                              ConflictSelection::Use::list, *after);
  ConflictsReply reply;
  auto listing = request.newest_first ? search(selection, request, limit, reply)
                                      : list_by_path(selection, limit, reply);
  const Status listed = co_await listing;
  if (!listed) co_return std::unexpected(listed.error());
  for (const FolderId folder : selection.folders()) {
    reply.total += driver_.index().counts(folder).open_conflicts;
    reply.folders.push_back(folders_.name_of(folder));
  }
  co_return reply;
}

ConflictChoice ConflictCommands::choice_of(const std::string& id, ConflictChoice choice) {
  if (!id.empty()) choice.names = {{id, ""}};
  return choice;
}

Async<Result<Conflict>> ConflictCommands::find_one(ConflictChoice choice) {
  ConflictSelection selection(*this, ids_, std::move(choice), ConflictSelection::Use::one);
  Result<Conflict> found =
      fail(Error::Code::not_found, "that conflict is closed; see: syncline conflicts");
  const Status selected = co_await selection.for_each([&](const Conflict& conflict) {
    found = conflict;
    return true;
  });
  co_return selected.and_then([&] { return found; });
}

ConflictShowReply ConflictCommands::details_of(const Conflict& conflict) const {
  ConflictShowReply reply;
  reply.conflict = entry_of(conflict);
  const FolderId id = conflict.loser.folder;
  const std::string root = folders_.find(id)->path();
  const auto folder = folders_.slots()->get(id);
  const auto entry = driver_.index().get(id, conflict.loser.path);
  if (entry && entry->disk && entry->disk->state.present())
    reply.winner_file = root + "/" + conflict.loser.path;
  const Hash128& hash = conflict.loser.content.hash;
  if (folder && conflict.loser.content.kind == Kind::file && folder->folder->versions().has(hash)) {
    const std::string store = folder->fs->store_path();
    reply.loser_file = folder_names::located(store.empty() ? root + "/.syncline" : store,
                                             folder_names::version(hash));
  }
  return reply;
}

AsyncReply ConflictCommands::show(ConflictShowRequest request) {
  const auto conflict = co_await find_one(choice_of(request.id, request.choice));
  if (!conflict) co_return std::unexpected(conflict.error());
  co_return details_of(*conflict);
}

}  // namespace syncline
