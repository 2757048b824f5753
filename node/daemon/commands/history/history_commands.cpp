#include "node/daemon/commands/history/history_commands.h"

#include "protocol/arrival.h"

namespace syncline {

AsyncReply HistoryCommands::versions(HistoryRequest request) {
  const auto place = paths().locate(request.folder, request.path);
  if (!place) co_return std::unexpected(place.error());
  if (place->path.empty())
    co_return fail(Error::Code::invalid,
                   "name a path in the folder; for the whole folder, see: syncline deleted " +
                       shell_word(request.path));
  const HistoryOrder order{.folder = place->folder->id(), .path = place->path};
  const auto view = co_await run_history(order);
  if (!view) co_return std::unexpected(view.error());
  HistoryReply reply{folders_.name_of(order.folder),
                     order.path,
                     {view->since_ms.value_or(0)},
                     members_.names_of(view->absent),
                     view->more};
  for (const FoundVersion& version : view->versions) {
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
    entry.replaced_on = name_of(version.replaced_on);
    entry.replaced_by = version.replaced_by;
    entry.kept_on = members_.names_of(version.holders);
    std::ranges::sort(entry.kept_on);
  }
  co_return reply;
}

}  // namespace syncline
