#include "node/daemon/commands/conflicts/conflict_commands.h"

#include "node/daemon/commands/folder/folder_commands.h"
#include "node/daemon/commands/recovery/recovery_reply.h"
#include "node/daemon/commands/runs/plan_token.h"
#include "protocol/arrival.h"
#include "protocol/codec.h"
#include "protocol/limits.h"
#include "storage/folder/version_files.h"

namespace syncline {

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

Status ConflictCommands::write_loser(const Record& loser, const std::string& path, bool dry_run) {
  if (const Status serves = check_in_service(loser.folder); !serves) return serves;
  const auto open = folders_.slots()->get(loser.folder);
  if (needs_bytes(loser.content) && !(open && open->folder->versions().has(loser.content.hash)))
    return fail(Error::Code::busy,
                "this version has not arrived yet; try again, or use the server that wrote it");
  driver_.post(Tick{});
  return driver_.replica().restore_conflict(loser.folder, loser.path, loser.dot, path,
                                            current_time(), dry_run);
}

// Brings back the access rules that the loser was written under.
Async<Result<HistoryView>> ConflictCommands::protect(const Record& loser, const std::string& path,
                                                     bool dry_run) {
  const HistoryOrder order{.what = HistoryOrder::What::protect,
                           .folder = loser.folder,
                           .path = loser.path,
                           .at_ms = arrival_ms(loser, current_time().wall_ms),
                           .as = path == loser.path ? "" : path,
                           .dry_run = dry_run};
  auto view = co_await run_history(order);
  if (!view || view->failed == 0) co_return view;
  co_return fail(Error::Code::busy,
                 "the file was not restored, because its access rule could not be brought back "
                 "first; see: syncline status");
}

// Fills in the plan for `reply.path`. If that is confirmed, it also keeps a copy of the file that
// is to be replaced. Returns the dry run of protect().
Async<Result<HistoryView>> ConflictCommands::plan_restore(const ConflictRestoreRequest& request,
                                                          const Conflict& conflict,
                                                          RestoreReply& reply) {
  const Record& loser = conflict.loser;
  if (const Status can = write_loser(loser, reply.path, /*dry_run=*/true); !can)
    co_return std::unexpected(can.error());
  const auto rules = co_await protect(loser, reply.path, /*dry_run=*/true);
  if (!rules) co_return rules;
  const auto facts = [&] {
    Writer out;
    out.raw(conflict_id(loser)), write(out, winner_of(key_of_conflict(conflict)));
    out.u8(has_history(loser.folder) ? 1 : 0), out.raw(reply.path), out.id(rules->digest);
    return Bytes(out.data());
  };
  const Bytes planned = facts();
  reply.conflict = entry_of(conflict);
  reply.plan = {};
  reply.dry_run = !is_confirmed(request, plan_began_or_now(request.plan), planned, reply.plan);
  const auto shown = [&](const std::string& path) {
    return driver_.replica().shown(loser.folder, path);
  };
  add_protection(reply.plan, *rules, shown, reply.conflict.folder);
  if (reply.path != loser.path || reply.conflict.winner.kind == Kind::directory) co_return rules;
  const LossesRequest overwrite{.command = LossesRequest::Command::overwrite,
                                .folder = reply.conflict.folder,
                                .path = "./" + reply.path,
                                .keep = !reply.dry_run};
  FolderCommands surveyor(*this);
  const auto losses = co_await surveyor.losses(overwrite);
  if (!losses) co_return std::unexpected(losses.error());
  reply.losses = *losses;
  // The survey has taken a while. A version that has come meanwhile was neither shown nor copied.
  if (!reply.dry_run && facts() != planned) {
    if (!request.plan.empty()) co_return co_await plan_restore(request, conflict, reply);
    if (!losses->has_history)
      co_return fail(Error::Code::busy,
                     "nothing was changed, because the file has just changed; try again");
  }
  if (!losses->has_history && losses->replaced.files > 0)
    reply.plan.warnings.push_back(
        {"history_off",
         "the history is off, so the replaced file is kept only as a copy on this server"});
  co_return rules;
}

// Running the command again never helps, because the conflict is closed.
AsyncReply ConflictCommands::await_restored(FolderId folder, std::uint64_t timeout_ms,
                                            RestoreReply reply) {
  const std::vector restored{reply.path};
  const auto missing =
      co_await arrivals_.await_files(folder, restored, std::chrono::milliseconds(timeout_ms));
  for (const Arrivals::Missing& each : missing)
    add_left(reply.verdict, each.server, folders_.name_of(folder),
             "the conflict is closed, but " + reply.path + " is not restored yet");
  conclude(reply.verdict);
  co_return reply;
}

AsyncReply ConflictCommands::restore(ConflictRestoreRequest request) {
  RestoreReply reply;
  if (request.check) {
    const auto place = paths().locate_entry(request.choice.folder, request.as);
    if (!place) co_return std::unexpected(place.error());
    reply.path = place->path;
    co_return co_await await_restored(place->folder->id(), request.timeout_ms, reply);
  }
  const auto conflict = co_await find_one(choice_of(request.id, request.choice));
  if (!conflict) co_return std::unexpected(conflict.error());
  const Record& loser = conflict->loser;
  reply.path = loser.path;
  if (request.keep_both) request.as = name_of_kept_loser(loser);
  if (!request.as.empty()) {
    const auto copy = paths().locate_copy(folders_.name_of(loser.folder), loser.path, request.as);
    if (!copy) co_return std::unexpected(copy.error());
    reply.path = copy->path;
  }
  auto rules = co_await plan_restore(request, *conflict, reply);
  if (rules && !reply.dry_run && rules->restored + rules->directories > 0)
    rules = co_await protect(loser, reply.path, /*dry_run=*/false);
  if (!rules) co_return std::unexpected(rules.error());
  if (reply.dry_run) {
    arrivals_.add_servers_in_trouble(reply.verdict, loser.folder);
    co_return reply;
  }
  if (const Status written = write_loser(loser, reply.path, /*dry_run=*/false); !written)
    co_return std::unexpected(written.error());
  co_return co_await await_restored(loser.folder, request.timeout_ms, reply);
}

}  // namespace syncline
