#include "node/daemon/commands/history/history_commands.h"

#include <set>
#include <tuple>

#include "node/daemon/commands/history/recent_deletions.h"
#include "node/server/path_search.h"

namespace syncline {

DeletedEntry HistoryCommands::entry_of(const PastVersion& version) const {
  const Record& record = version.record;
  return {folders_.name_of(record.folder),
          driver_.replica().shown(record.folder, record.path),
          conflict_id(record),
          record.content.size,
          {version.until_ms},
          name_of(version.replaced_on),
          version.replaced_by != Kind::deleted,
          record.content.kind == Kind::directory};
}

// True if the file was edited before its deletion, and this node has missed that edit.
static bool is_older_than_deleted(const Index& index, const PastVersion& version) {
  const Record& file = version.record;
  const auto live = index.get(file.folder, file.path).value_or(PathEntry{}).live;
  return file.content.kind == Kind::file && live && live->content.kind == Kind::deleted &&
         version.until_ms >= live->hlc.ms() && !live->base.is_zero() &&
         live->base != file.content.hash;
}

AsyncReply HistoryCommands::list_recent(FolderId folder, const DeletedRequest& request,
                                        DeletedReply reply) {
  const auto is_wanted = [pattern = IgnoreRules::parse("- " + request.pattern),
                          takes_all = request.pattern == "*", paths = PathSearch(request.terms),
                          name = folders_.name_of(folder)](const std::string& path,
                                                           bool is_directory) {
    return (takes_all || pattern.ignores(path, is_directory)) &&
           paths.matches(name, path, is_directory);
  };
  RecentDeletions search(driver_.index(), folder, is_wanted, request.since.ms,
                         current_time().wall_ms);
  while (!search.step()) co_await work_.pause();
  for (const auto& [version, files, bytes] : search.result()) {
    DeletedEntry& entry = reply.files.emplace_back(entry_of(version));
    if (is_older_than_deleted(driver_.index(), version)) entry.id.clear();
    entry.files = files;
    entry.size = bytes;
  }
  if (const auto since_ms = driver_.replica().history_summary(folder).since_ms)
    reply.since = {std::max(*since_ms, search.searched_since_ms())};
  co_return reply;
}

// Leaves out each replaced version whose contents a later version of its path has, too. That is the
// copy that a joining server has brought along, or the file before a chmod.
DeletedReply HistoryCommands::page_of(const DeletedRequest& request, DeletedReply reply,
                                      const HistoryView& view) const {
  const IgnoreRules pattern = IgnoreRules::parse("- " + request.pattern);
  const std::string ignore_file = '/' + std::string(kIgnoreFile);  // no pattern matches that
  const std::string name = '/' + request.pattern;  // a file may be named like "scan[1].jpg"
  const PathSearch search(request.terms);
  const HistoryTable own(driver_.index(), view.order.folder);
  std::set<std::tuple<std::string, Hash128, std::string>> seen;
  const auto is_first = [&](const Record& record) {
    return seen.emplace(record.path, record.content.hash, record.content.target).second;
  };
  if (!view.order.after.empty()) {  // the last version of the page before
    const auto previous = own.get(view.order.after);
    if (previous) is_first(previous->record);
  }
  for (const PastVersion& version : view.versions) {
    const Record& record = version.record;
    const bool matches = request.pattern == "*" || pattern.ignores(record.path, false) ||
                         ('/' + record.path).ends_with(name) ||
                         (request.pattern == ignore_file && record.path == kIgnoreFile);
    if (!matches || !(is_first(record) || version.replaced_by == Kind::deleted)) continue;
    if (record.content.kind == Kind::directory && !request.directories) continue;
    if (!search.matches(reply.folders.front(), record.path, false)) continue;
    if (request.missed &&
        (version.replaced_by != Kind::deleted || own.get(history_position(record))))
      continue;
    if (version.until_ms >= request.since.ms && is_gone_from(driver_.index(), record))
      reply.files.push_back(entry_of(version));
  }
  reply.since = {view.since_ms.value_or(0)};
  reply.absent = members_.names_of(view.absent);
  if (view.more) reply.next = history_position(view.versions.back().record);
  return reply;
}

AsyncReply HistoryCommands::deleted(DeletedRequest request) {
  const auto targets =
      CommandPaths(driver_, folders_, CommandPaths::Aliases::any)
          .pin_everywhere(request.folder, request.pattern.empty() ? "." : request.pattern,
                          CommandPaths::Takes::pattern);
  if (!targets) co_return std::unexpected(targets.error());
  if (request.since.ms > current_time().wall_ms)
    co_return fail(Error::Code::invalid, "--since is in the future; give the date too");
  if (request.after.size() > limits::history_position_bytes)
    co_return fail(Error::Code::invalid, "\"after\" is not from an earlier reply");
  const Target& target = targets->front();
  request.pattern = target.pattern;
  DeletedReply reply;
  for (const Target& each : *targets) reply.folders.push_back(each.folder->home.name);
  if (request.recent) co_return co_await list_recent(target.folder->id(), request, reply);
  const HistoryOrder order{.what = HistoryOrder::What::past,
                           .folder = target.folder->id(),
                           .path = target.path,
                           .at_ms = std::clamp<std::uint64_t>(request.since.ms, 1, Hlc::kMaxMs) - 1,
                           .after = request.after};
  const auto view = co_await run_history(order);
  if (!view) co_return std::unexpected(view.error());
  co_return page_of(request, reply, *view);
}

}  // namespace syncline
