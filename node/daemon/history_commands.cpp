#include "node/daemon/history_commands.h"

#include <fmt/format.h>

#include <filesystem>

#include "protocol/control/native_path.h"
#include "storage/index/history_table.h"

namespace syncline {

// Returns the ignore pattern that matches this path. A line break can only be matched by '?'.
static std::string literal_pattern(const std::string& path) {
  if (path.find_first_of("*?[\r\n") == std::string::npos) return '/' + path;  // '\' is literal then
  std::string pattern = "/";
  for (const char c : path) {
    if (std::string_view("*?[\\").find(c) != std::string_view::npos) pattern += '\\';
    pattern += c == '\r' || c == '\n' ? '?' : c;
  }
  return pattern;
}

// True if this node has a version, a tombstone or a past at the path.
bool HistoryCommands::is_known(FolderId folder, const std::string& path) const {
  return path.empty() || driver_.index().get(folder, path) ||
         !HistoryTable(driver_.index(), folder).list(path, true, "", 1).empty();
}

// Like Folders::locate(), but also takes a folder's root, whose path is "".
Result<Folders::Location> HistoryCommands::locate(const std::string& name,
                                                  const std::string& path) const {
  const auto inside = folders_.locate(name, path);
  if (inside || !is_absolute_path(path)) return inside;
  for (const auto& f : folders_.all()) {
    std::error_code error;
    if (!f->home.removing && std::filesystem::equivalent(path, f->path(), error))
      return Folders::Location{f.get(), ""};
  }
  return inside;
}

Result<Folders::Location> HistoryCommands::locate(const RewindRequest& request) const {
  const std::string& path = request.path;
  const auto at = [&](const std::string& name, const std::string& inside) {
    return folders_.named(name).map([&](auto* f) { return Folders::Location{f, inside}; });
  };
  if (request.action == RewindRequest::Action::undelete) {
    const auto inside = locate(request.folder, path);
    if (inside && !inside->path.empty() && is_known(inside->folder->id(), inside->path))
      return at(inside->folder->home.name, literal_pattern(inside->path));
    if (!inside || !is_absolute_path(path)) return at(request.folder, path);
    return at(inside->folder->home.name, inside->path.empty() ? "*" : '/' + inside->path);
  }
  const std::string first = path.substr(0, path.find('/'));
  if (request.action != RewindRequest::Action::rewind || !request.folder.empty() || first.empty() ||
      !folders_.id_of(first))
    return locate(request.folder, path);
  const std::size_t rest = path.find_first_not_of('/', first.size());
  return rest == std::string::npos ? at(first, "") : locate(first, path.substr(rest));
}

Result<HistoryCommands::Alarm> HistoryCommands::find_alarm(const std::string& folder,
                                                           const std::string& server) const {
  if (const auto f = folders_.named(folder); !f) return tl::unexpected(f.error());
  std::vector<Alarm> found;
  std::vector<std::string> choices;
  for (const auto& f : folders_.all()) {
    if (!folder.empty() && f->home.name != folder) continue;
    for (const MassChange& change : driver_.replica().history_summary(f->id()).alarms) {
      const std::string writer = members_.name_of(change.writer);
      if (!server.empty() && writer != server && to_hex(change.writer) != server) continue;
      found.push_back({f->id(), change});
      choices.push_back(fmt::format("--folder {} --server {}", f->home.name, writer));
    }
  }
  if (found.size() == 1) return found.front();
  if (found.empty())
    return fail(Error::Code::not_found,
                fmt::format("no mass change{} waits for a decision; see: syncline status",
                            server.empty() ? "" : " of " + server));
  return fail(Error::Code::invalid,
              fmt::format("{} mass changes wait; choose one, such as `{}` or `{}`", found.size(),
                          choices[0], choices[1]));
}

Result<HistoryOrder> HistoryCommands::order_of(const RewindRequest& request) const {
  using What = HistoryOrder::What;
  HistoryOrder order{.remove_new = request.remove_new, .dry_run = request.dry_run};
  if (request.action == RewindRequest::Action::reject) {
    const auto alarm = find_alarm(request.folder, request.server);
    if (!alarm) return tl::unexpected(alarm.error());
    order.what = What::reject, order.folder = alarm->folder;
    order.writer = alarm->change.writer, order.at_ms = alarm->change.period.first_ms;
    if (request.to.ms != 0 && request.to.ms != order.at_ms)
      return fail(Error::Code::refused,
                  "the alarm has changed meanwhile; run `syncline reject` again");
    return order;
  }
  const auto place = locate(request);
  if (!place) return tl::unexpected(place.error());
  order.folder = place->folder->id();
  if (request.action == RewindRequest::Action::undelete) {
    order.what = What::undelete, order.match = place->path;
    return order;
  }
  if (request.version.empty() == (request.to.ms == 0))
    return fail(Error::Code::invalid, "name either a time or a version");
  if (request.to.ms > current_time().wall_ms)
    return fail(Error::Code::invalid, iso8601(request.to) + " is in the future; give the date too");
  order.what = request.version.empty() ? What::rewind : What::version;
  order.path = place->path, order.at_ms = request.to.ms, order.match = request.version;
  if (request.as.empty()) return order;
  return folders_.locate(place->folder->home.name, request.as).map([&](const auto& target) {
    order.as = target.path;
    return order;
  });
}

// A command is about the disk as it is now, even if the watcher has not reported that yet.
void HistoryCommands::after_look(FolderId folder, const std::string& path,
                                 std::function<void()> then) {
  if (path.empty() || !driver_.replica().folder_stopped(folder).empty()) return then();
  folders_.runner(folder)->look_now(path, [this, then](bool) { driver_.defer(then); });
}

void HistoryCommands::start(Client client) {
  const auto run = driver_.replica().start_history(client.order, current_time());
  if (!run) return client.answer(tl::unexpected(run.error()));
  client.run = *run;
  clients_.push_back(std::move(client));
  driver_.post(Tick{});
}

void HistoryCommands::list(const HistoryRequest& request, ControlAnswer answer) {
  const auto place = folders_.locate(request.folder, request.path);
  if (!place) return answer(tl::unexpected(place.error()));
  start(
      {0, {.folder = place->folder->id(), .path = place->path}, Clock::time_point::max(), answer});
}

void HistoryCommands::rewind(const RewindRequest& request, ControlAnswer answer) {
  Client client{request.run,
                {.what = HistoryOrder::What::rewind, .dry_run = request.dry_run},
                Clock::now() + std::chrono::milliseconds(request.timeout_ms),
                answer};
  if (request.run != 0) return clients_.push_back(std::move(client));
  const auto order = order_of(request);
  if (!order) return answer(tl::unexpected(order.error()));
  client.order = *order;
  after_look(order->folder, order->path, [this, client] { start(client); });
}

// Answers once the order is committed.
void HistoryCommands::confirm(ControlAnswer answer) {
  std::vector<NodeId> absent = members_.peers();
  for (const PeerView& peer : driver_.replica().peers()) {
    if (peer.linked) std::erase(absent, peer.node);
  }
  driver_.post(Tick{});
  driver_.defer([answer, reply = OrderReply{members_.names_of(absent)}] { answer(reply); });
}

void HistoryCommands::purge(const PurgeRequest& request, ControlAnswer answer) {
  const auto place = locate(request.folder, request.path);
  if (!place) return answer(tl::unexpected(place.error()));
  const FolderId id = place->folder->id();
  after_look(id, place->path, [this, id, path = place->path, answer] {
    if (!is_known(id, path))
      return answer(
          fail(Error::Code::not_found,
               fmt::format("this server knows no {} in the folder {}; give the path without the "
                           "folder's name, or run this on a server that knows it",
                           shell_word(path), folders_.name_of(id))));
    const Status ordered = driver_.replica().purge_history(id, path, current_time());
    ordered ? confirm(answer) : answer(tl::unexpected(ordered.error()));
  });
}

void HistoryCommands::approve(const ApproveRequest& request, ControlAnswer answer) {
  const auto alarm = find_alarm(request.folder, request.server);
  if (!alarm) return answer(tl::unexpected(alarm.error()));
  driver_.replica().approve(alarm->folder, alarm->change.writer, current_time());
  confirm(std::move(answer));
}

HistoryReply HistoryCommands::versions_of(const HistoryOrder& order,
                                          const HistoryView& view) const {
  HistoryReply reply{folders_.name_of(order.folder),
                     order.path,
                     {view.since_ms.value_or(0)},
                     members_.names_of(view.absent),
                     view.more};
  for (const FoundVersion& version : view.versions) {
    const Record& record = version.record;
    const auto conflict = driver_.index().conflict(order.folder, record.path, record.dot);
    VersionEntry& entry = reply.versions.emplace_back(VersionEntry{conflict_id(record),
                                                                   members_.writer_name(record),
                                                                   {record.hlc.ms()},
                                                                   record.content.kind,
                                                                   record.content.size,
                                                                   version.is_live(),
                                                                   conflict && !conflict->resolved,
                                                                   version.is_restorable()});
    if (entry.live) continue;
    entry.replaced = {version.until_ms};
    entry.replaced_on = members_.name_of(driver_.replica().node_of(version.replaced_on));
    entry.replaced_by = version.replaced_by;
    entry.kept_on = members_.names_of(version.holders);
    std::ranges::sort(entry.kept_on);
  }
  return reply;
}

RewindReply HistoryCommands::progress_of(const Client& client, const HistoryView& view) const {
  RewindReply reply{
      client.run,   view.over, client.order.dry_run, view.restored, view.reverted,
      view.removed, view.kept, view.directories,     view.failed,   members_.names_of(view.absent)};
  if (view.order.what == HistoryOrder::What::reject) {
    reply.folder = folders_.name_of(view.order.folder);
    reply.server = members_.name_of(view.order.writer);
    reply.since = {view.order.at_ms}, reply.spared = view.spared;
  }
  if (!view.over) return reply;
  for (const auto& line : view.spared_paths) reply.spared_paths.push_back({line.path, line.what});
  for (const auto& line : view.changes) reply.changes.push_back({line.path, line.what});
  for (const auto& line : view.failures) reply.failures.push_back({line.path, line.what});
  return reply;
}

void HistoryCommands::poll() {
  for (Client& client : std::exchange(clients_, {})) {
    const HistoryView* view = driver_.replica().history_state(client.run);
    if (!view)
      client.answer(fail(Error::Code::not_found, "the node has lost track of it; see its log"));
    else if (!view->over && Clock::now() < client.deadline)
      clients_.push_back(std::move(client));
    else if (view->error)
      client.answer(tl::unexpected(*view->error));
    else if (client.order.what == HistoryOrder::What::list)
      client.answer(versions_of(client.order, *view));
    else
      client.answer(progress_of(client, *view));
  }
}

}  // namespace syncline
