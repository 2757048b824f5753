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

ConflictCommands::ConflictCommands(Loop& loop, WorkScheduler& scheduler, ReplicaDriver& driver,
                                   const Members& members, const Folders& folders,
                                   const Links& links, Arrivals& arrivals)
    : scheduler_(scheduler),
      driver_(driver),
      members_(members),
      folders_(folders),
      links_(links),
      arrivals_(arrivals),
      work_(loop) {
  // Runs once the loop does, so that the first command need not wait for it.
  work_.add([this] { return ids_.load() ? std::nullopt : std::optional(SlicedWork::kSoon); });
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
  const std::string rival = is_changed_since
                                ? members_.name_of(driver_.replica().node_of(conflict.winner.actor))
                                : entry.winner.node;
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

bool ConflictCommands::has_history(FolderId folder) const {
  return driver_.replica().history_summary(folder).since_ms.has_value();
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

void ConflictCommands::add_totals(const ConflictSelection& selection, ConflictsReply& reply) const {
  for (const FolderId folder : selection.folders()) {
    reply.total += driver_.index().counts(folder).open_conflicts;
    reply.folders.push_back(folders_.name_of(folder));
  }
}

void ConflictCommands::list(const ConflictsRequest& request, ControlAnswer answer) {
  const std::size_t most =
      request.paged || request.newest_first ? kConflictsOfAPage : limits::conflicts_listed;
  const std::size_t limit = request.limit > 0 ? std::min<std::size_t>(request.limit, most) : most;
  if (request.newest_first) return search(request, limit, std::move(answer));
  if (!request.search.empty() || request.offset > 0)
    return answer(fail(Error::Code::invalid, R"("search" and "offset" need "newest_first")"));
  const auto after = parse_conflict_cursor(request.after);
  if (!after) return answer(fail(Error::Code::invalid, "\"after\" is not from an earlier reply"));
  const auto selection = std::make_shared<ConflictSelection>(
      driver_, folders_, ids_, ConflictChoice{request.folder, request.names, request.names.empty()},
      ConflictSelection::Use::list, *after);
  work_.add([this, selection, limit, answer = std::move(answer), reply = ConflictsReply{},
             last = ConflictKey{}]() mutable -> std::optional<Clock::duration> {
    const auto found = selection->next();
    if (!found) {
      answer(std::unexpected(found.error()));
      return std::nullopt;
    }
    for (const Conflict& conflict : *found) {
      if (reply.conflicts.size() == limit) {
        reply.next = conflict_cursor(last);
        break;
      }
      reply.conflicts.push_back(entry_of(conflict));
      last = key_of_conflict(conflict);
    }
    if (reply.next.empty() && !selection->is_done()) return SlicedWork::kSoon;
    add_totals(*selection, reply);
    answer(std::move(reply));
    return std::nullopt;
  });
}

ConflictChoice ConflictCommands::choice_of(const std::string& id, ConflictChoice choice) {
  if (!id.empty()) choice.names = {{id, ""}};
  return choice;
}

void ConflictCommands::find_one(ConflictChoice choice, ControlAnswer answer,
                                std::function<void(Conflict)> then) {
  const auto selection = std::make_shared<ConflictSelection>(
      driver_, folders_, ids_, std::move(choice), ConflictSelection::Use::one);
  work_.add([selection, answer = std::move(answer),
             then = std::move(then)]() -> std::optional<Clock::duration> {
    auto found = selection->next();
    if (found && !selection->is_done()) return SlicedWork::kSoon;
    if (!found) {
      answer(std::unexpected(found.error()));
    } else if (found->empty()) {
      answer(fail(Error::Code::not_found, "that conflict is closed; see: syncline conflicts"));
    } else {
      then(std::move(found->front()));
    }
    return std::nullopt;
  });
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

void ConflictCommands::show(const ConflictShowRequest& request, ControlAnswer answer) {
  find_one(choice_of(request.id, request.choice), answer,
           [this, answer](const Conflict& conflict) { answer(details_of(conflict)); });
}

}  // namespace syncline
