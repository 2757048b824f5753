#include "node/daemon/commands/history_commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "protocol/arrival.h"

namespace syncline {

constexpr std::chrono::seconds kNextLinesTimeout{30};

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
      choices.push_back(fmt::format("--folder {} --server {}", shell_word(f->home.name), writer));
    }
  }
  if (found.size() == 1) return found.front();
  if (found.empty())
    return fail(Error::Code::not_found,
                fmt::format("no mass change{} waits for a decision; see: syncline status",
                            server.empty() ? "" : " of " + server));
  return fail(Error::Code::invalid,
              fmt::format("{} mass changes are waiting; choose one, such as `{}` or `{}`",
                          found.size(), choices[0], choices[1]));
}

// Returns zero unless exactly one present or former member has this name.
static NodeId only_member_named(const std::vector<Member>& members, const std::string& name) {
  if (std::ranges::count(members, name, &Member::name) != 1) return {};
  return std::ranges::find(members, name, &Member::name)->node;
}

Result<HistoryOrder> HistoryCommands::order_of(const RewindRequest& request) const {
  using What = HistoryOrder::What;
  HistoryOrder order{.remove_new = request.remove_new,
                     .dry_run = request.dry_run,
                     .lists_all = request.all && request.dry_run};
  if (request.action == RewindRequest::Action::reject) {
    const auto alarm = find_alarm(request.folder, request.server);
    if (!alarm) return tl::unexpected(alarm.error());
    order.what = What::reject;
    order.folder = alarm->folder;
    order.writer = alarm->change.writer;
    order.at_ms = alarm->change.period.first_ms;
    if (request.to.ms != 0 && request.to.ms != order.at_ms)
      return fail(Error::Code::refused,
                  "the alarm has changed meanwhile; run `syncline reject` again");
    return order;
  }
  const auto place = request.action == RewindRequest::Action::undelete
                         ? paths_.locate_pattern(request.folder, request.path)
                         : paths_.locate(request.folder, request.path);
  if (!place) return tl::unexpected(place.error());
  order.folder = place->folder->id();
  if (request.action == RewindRequest::Action::undelete) {
    order.what = What::undelete;
    order.match = place->path;
    order.path = paths_.scope_of(request.folder, request.path);
    order.at_ms = request.to.ms;
    return order;
  }
  if (request.version.empty() == (request.to.ms == 0))
    return fail(Error::Code::invalid, "name either a time or a version");
  if (request.to.ms > current_time().wall_ms)
    return tl::unexpected(
        Error{.code = Error::Code::invalid,
              .message = "that time is in the future; give the date too, because it was read as",
              .time_ms = request.to.ms});
  order.what = request.version.empty() ? What::rewind : What::version;
  const bool checks = request.action == RewindRequest::Action::check;
  if (checks) {
    order.what = What::check;
    order.writer = only_member_named(members_.all(), request.server);
  }
  order.path = place->path;
  order.at_ms = request.to.ms;
  order.match = request.version;
  const bool has_wildcards = place->path.find_first_of("*?[") != std::string::npos;
  if ((request.action == RewindRequest::Action::restore || checks) && has_wildcards &&
      !paths_.is_known(*place)) {
    if (!request.version.empty() || !request.as.empty())
      return fail(Error::Code::invalid, "--version and --as take a path, not a pattern");
    return paths_.locate_pattern(request.folder, request.path).map([&](const auto& pattern) {
      order.path.clear();
      order.match = pattern.path;
      return order;
    });
  }
  if (request.as.empty()) return order;
  const auto target = paths_.locate_copy(place->folder->home.name, place->path, request.as);
  if (!target) return tl::unexpected(target.error());
  order.as = target->path;
  return order;
}

// A command is about the disk as it is now, even if the watcher has not reported that yet.
void HistoryCommands::after_read(FolderId folder, const std::string& path,
                                 std::function<void()> then) {
  if (path.empty() || !driver_.replica().folder_stopped(folder).empty()) return then();
  const auto done = [this, then](bool) { driver_.defer(then); };
  driver_.replica().read_path(folder, path, done, current_time());
  driver_.post(Tick{});
}

void HistoryCommands::start(Client client) {
  const auto run = driver_.replica().start_history(client.order, current_time());
  if (!run) return client.answer(tl::unexpected(run.error()));
  client.run = *run;
  clients_.push_back(std::move(client));
  driver_.post(Tick{});
}

void HistoryCommands::list(const HistoryRequest& request, ControlAnswer answer) {
  const auto place = paths_.locate(request.folder, request.path);
  if (!place) return answer(tl::unexpected(place.error()));
  if (place->path.empty())
    return answer(fail(Error::Code::invalid,
                       "name a path in the folder; for the whole folder, see: syncline deleted " +
                           shell_word(request.path)));
  start(
      {0, {.folder = place->folder->id(), .path = place->path}, Clock::time_point::max(), answer});
}

void HistoryCommands::rewind(const RewindRequest& request, ControlAnswer answer) {
  Client client{request.run,
                {.what = HistoryOrder::What::rewind, .dry_run = request.dry_run},
                Clock::now() + std::chrono::milliseconds(request.timeout_ms),
                answer};
  if (const auto run = unattended_.find(request.run); run != unattended_.end()) {
    if (Clock::now() > run->second)
      return answer(fail(Error::Code::timed_out, "the list was not read in time; run it again"));
    unattended_.erase(run);
  }
  if (request.run != 0) return clients_.push_back(std::move(client));
  const auto order = order_of(request);
  if (!order) return answer(tl::unexpected(order.error()));
  client.order = *order;
  after_read(order->folder, order->path, [this, client] { start(client); });
}

// Answers once the order is committed.
void HistoryCommands::confirm(ControlAnswer answer) {
  std::vector<NodeId> absent = members_.peers();
  for (const PeerView& peer : driver_.replica().peers()) {
    if (peer.linked) std::erase(absent, peer.node);
  }
  driver_.post(Tick{});
  const OrderReply reply{members_.names_of(absent), members_.other_archives()};
  driver_.defer([answer, reply] { answer(reply); });
}

Result<ControlReply> HistoryCommands::locate(const LocateRequest& request) const {
  const auto place = paths_.locate(request.folder, request.path);
  if (!place) return tl::unexpected(place.error());
  return LocateReply{place->folder->home.name, place->folder->path(), place->path};
}

void HistoryCommands::purge(const PurgeRequest& request, ControlAnswer answer) {
  const auto place = paths_.locate(request.folder, request.path);
  if (!place) return answer(tl::unexpected(place.error()));
  const FolderId id = place->folder->id();
  const auto order = [this, id, path = place->path]() -> Result<Hlc> {
    LocalFolder* folder = folders_.find(id);
    if (folder && paths_.is_known({folder, path}))
      return driver_.replica().purge_history(id, path, current_time());
    return fail(Error::Code::not_found,
                fmt::format("this server knows no {} in the folder {}; see `syncline deleted`, or "
                            "run this on a server that knows it",
                            printable(path), folders_.name_of(id)));
  };
  after_read(id, place->path, [this, id, path = place->path, order, answer] {
    erasures_.carry_out(id, path, order, answer);
  });
}

void HistoryCommands::approve(const ApproveRequest& request, ControlAnswer answer) {
  const auto alarm = find_alarm(request.folder, request.server);
  if (!alarm) return answer(tl::unexpected(alarm.error()));
  const Status approved =
      driver_.replica().approve(alarm->folder, alarm->change.writer, current_time());
  if (approved) {
    confirm(std::move(answer));
  } else {
    answer(tl::unexpected(approved.error()));
  }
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
    const WallTime written{arrival_ms(record, current_time().wall_ms)};  // as a rewind counts
    VersionEntry& entry = reply.versions.emplace_back(
        VersionEntry{conflict_id(record), members_.writer_name(record), written,
                     record.content.kind, record.content.size, version.is_live(),
                     conflict && !conflict->resolved, version.is_restorable()});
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
  reply.folder = folders_.name_of(view.order.folder);
  reply.path = view.order.path;
  if (view.order.what == HistoryOrder::What::reject) {
    reply.server = members_.name_of(view.order.writer);
    reply.since = {view.order.at_ms};
    reply.spared = view.spared;
  }
  if (!view.over && !view.order.lists_all) return reply;
  for (const auto& [member, needed, free, replaced] : view.space)
    if (reply.dry_run) reply.space.push_back({members_.name_of(member), needed, free, replaced});
  reply.unverified = view.unverified;
  for (const auto& line : view.unverified_paths)
    reply.unverified_paths.push_back({line.path, line.what});
  for (const NodeId& writer : view.writers)
    if (reply.writers.size() < limits::members) reply.writers.push_back(members_.name_of(writer));
  for (const auto& line : view.spared_paths) reply.spared_paths.push_back({line.path, line.what});
  for (const auto& line : view.changes) reply.changes.push_back({line.path, line.what});
  for (const auto& line : view.failures) reply.failures.push_back({line.path, line.what});
  for (auto* lines :
       {&reply.unverified_paths, &reply.spared_paths, &reply.changes, &reply.failures})
    for (RewindReply::Line& line : *lines)
      line.path = driver_.replica().shown(view.order.folder, line.path);
  return reply;
}

void HistoryCommands::send_progress(const Client& client, const HistoryView& view) {
  client.answer(progress_of(client, view));
  if (view.over || !view.order.lists_all) return;
  unattended_[client.run] = Clock::now() + kNextLinesTimeout;
  driver_.replica().take_history_lines(client.run);
  driver_.post(Tick{});
}

// A run whose client has gone must still end, or it would keep its place for ever.
void HistoryCommands::drain_abandoned_runs() {
  std::erase_if(unattended_, [this](const auto& run) {
    const HistoryView* view = driver_.replica().history_state(run.first);
    if (view && Clock::now() > run.second && view->has_many_lines()) {
      driver_.replica().take_history_lines(run.first);
      driver_.post(Tick{});
    }
    return !view;
  });
}

void HistoryCommands::poll() {
  drain_abandoned_runs();
  for (Client& client : std::exchange(clients_, {})) {
    const HistoryView* view = driver_.replica().history_state(client.run);
    if (!view)
      client.answer(fail(Error::Code::io, "Syncline no longer knows this request; see its log"));
    else if (!view->over && Clock::now() < client.deadline &&
             !(view->order.lists_all && view->has_many_lines()))
      clients_.push_back(std::move(client));
    else if (view->error)
      client.answer(tl::unexpected(*view->error));
    else if (client.order.what == HistoryOrder::What::list)
      client.answer(versions_of(client.order, *view));
    else
      send_progress(client, *view);
  }
}

}  // namespace syncline
