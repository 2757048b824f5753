#include "node/daemon/commands/history/history_commands.h"

#include "protocol/arrival.h"

namespace syncline {

void HistoryCommands::list(const HistoryRequest& request, ControlAnswer answer) {
  const auto place = CommandPaths(driver_, folders_).locate(request.folder, request.path);
  if (!place) return answer(std::unexpected(place.error()));
  if (place->path.empty())
    return answer(fail(Error::Code::invalid,
                       "name a path in the folder; for the whole folder, see: syncline deleted " +
                           shell_word(request.path)));
  start({.folder = place->folder->id(), .path = place->path},
        std::bind_front(&HistoryCommands::versions_of, this), std::move(answer));
}

void HistoryCommands::start(const HistoryOrder& order, ReplyOf reply_of, ControlAnswer answer) {
  const auto run = driver_.replica().start_history(order, current_time());
  if (!run) return answer(std::unexpected(run.error()));
  clients_.push_back({*run, std::move(reply_of), std::move(answer)});
  driver_.post(Tick{});
}

HistoryReply HistoryCommands::versions_of(const HistoryView& view) const {
  const HistoryOrder& order = view.order;
  HistoryReply reply{folders_.name_of(order.folder),
                     order.path,
                     {view.since_ms.value_or(0)},
                     members_.names_of(view.absent),
                     view.more};
  for (const FoundVersion& version : view.versions) {
    const Record& record = version.record;
    const auto conflict = driver_.index().conflict(order.folder, record.path, record.dot);
    const WallTime written{arrival_ms(record, current_time().wall_ms)};  // as a rewind counts
    VersionEntry& entry = reply.versions.emplace_back(
        VersionEntry{conflict_id(record), members_.writer_name(record), written,
                     record.content.kind, record.content.size, version.is_live(),
                     conflict && !conflict->resolved, version.is_restorable()});
    entry.hash = record.content.hash;
    if (entry.live) continue;
    entry.replaced = {version.until_ms};
    entry.replaced_on = members_.name_of(driver_.replica().node_of(version.replaced_on));
    entry.replaced_by = version.replaced_by;
    entry.kept_on = members_.names_of(version.holders);
    std::ranges::sort(entry.kept_on);
  }
  return reply;
}

void HistoryCommands::poll() {
  for (Client& client : std::exchange(clients_, {})) {
    const HistoryView* view = driver_.replica().history_state(client.run);
    if (!view)
      client.answer(fail(Error::Code::io, "Syncline no longer knows this request; see its log"));
    else if (!view->over)
      clients_.push_back(std::move(client));
    else if (view->error)
      client.answer(std::unexpected(*view->error));
    else
      client.answer(client.reply_of(*view));
  }
}

}  // namespace syncline
