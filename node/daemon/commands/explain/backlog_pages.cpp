#include "node/daemon/commands/explain/backlog_pages.h"

#include <algorithm>

#include "node/daemon/folders/chosen_folders.h"
#include "node/daemon/monitoring/folder_copies.h"
#include "protocol/arrival.h"

namespace syncline {

// Returns true if the change is to be listed, too.
static bool count_in_backlog(BacklogReply& reply, const Record& version, std::uint64_t limit) {
  reply.bytes += version.content.size;
  return ++reply.count <= limit;
}

Result<BacklogReply> BacklogPages::page(const BacklogRequest& request) const {
  auto folders = chosen_folders(folders_, request.folder);
  if (!folders) return std::unexpected(folders.error());
  std::ranges::sort(*folders);
  return request.server == home_.identity.node ? own_page(request, *folders)
                                               : member_page(request, *folders);
}

// Names the writer by the dot, because checking a signature for each entry would be slow.
BacklogEntry BacklogPages::entry_of(const Record& version, PathReason reason) const {
  return {folders_.name_of(version.folder),
          driver_.replica().shown(version.folder, version.path),
          std::string(kind_name(version.content.kind)),
          version.content.size,
          name_of(version.dot.actor),
          {arrival_ms(version, current_time().wall_ms)},
          std::string(text_of(reason).name)};
}

// The cursor is a folder and a path.
BacklogReply BacklogPages::own_page(const BacklogRequest& request, const FolderIds& folders) const {
  Reader cursor(request.after);
  const FolderId first = cursor.u32();
  const BytesView after = cursor.raw(cursor.left());
  BacklogReply reply;
  if (request.folder.empty()) reply.missing_folders = missing_folders(folders_, members_, links_);
  for (const FolderId folder : folders) {
    if (folder < first) continue;
    const auto paths = driver_.index().pending(folder, folder == first ? after : BytesView(),
                                               limits::backlog_listed - reply.count);
    for (const std::string& path : paths) {
      const auto live = driver_.index().get(folder, path).value_or(PathEntry{}).live;
      if (!live || !count_in_backlog(reply, *live, request.limit)) continue;
      const PathView why =
          driver_.replica().explain(folder, path, live->content.kind, current_time());
      reply.changes.push_back(entry_of(*live, why.reason));
    }
    if (reply.count < limits::backlog_listed) continue;
    Writer next;
    next.u32(folder);
    next.raw(paths.back());
    reply.next = next.take();
    break;
  }
  return reply;
}

// The cursor is the dot of the last log entry that was read.
BacklogReply BacklogPages::member_page(const BacklogRequest& request, FolderIds folders) const {
  const VersionVector* held = driver_.replica().held_by(request.server);
  if (!held) return {.known = false};
  BacklogReply reply;
  if (const Report* report = links_.report_of(request.server)) {
    const auto is_unsynced = [&](FolderId id) { return !syncs_folder(links_, request.server, id); };
    for (const FolderId id : folders) {
      if (is_unsynced(id) && std::ranges::count(report->declined, id) == 0)
        reply.missing_folders.push_back(folders_.name_of(id));
    }
    std::erase_if(folders, is_unsynced);
  }
  Reader cursor(request.after);
  const Dot last = request.after.empty() ? Dot{} : read_dot(cursor);
  const VersionVector lacking = driver_.index().vector().beyond(*held);
  std::size_t budget = limits::backlog_listed;
  for (const VersionVector::Entry& log : lacking.entries()) {
    if (log.actor < last.actor) continue;
    Dot at{log.actor, std::max(held->get(log.actor), log.actor == last.actor ? last.seq : 0)};
    const auto entries = driver_.index().log(at.actor, at.seq, budget, SIZE_MAX);
    for (const LogEntry& entry : entries) {
      const auto* version = std::get_if<Record>(&entry.item);
      if (version && std::ranges::binary_search(folders, version->folder) &&
          count_in_backlog(reply, *version, request.limit))
        reply.changes.push_back(entry_of(*version, PathReason::not_received));
    }
    // A log whose entries have all been replaced costs a lookup, too.
    budget -= std::max<std::size_t>(entries.size(), 1);
    if (budget > 0) continue;
    at.seq = entries.empty() ? log.seq : entries.back().seq;
    Writer next;
    write(next, at);
    reply.next = next.take();
    break;
  }
  return reply;
}

}  // namespace syncline
