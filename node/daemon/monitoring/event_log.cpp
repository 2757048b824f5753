#include "node/daemon/monitoring/event_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "protocol/old_names.h"

namespace syncline {

constexpr std::uint64_t kJournalBytes = 16 << 20;  // some 200,000 events
constexpr std::size_t kMaxFollowers = 256;

static bool has_bytes(const Content& content) {
  return content.kind == Kind::file || content.kind == Kind::symlink;
}
static bool shows_bytes(const PathEntry& entry) {
  return entry.disk && has_bytes(entry.disk->state.content);
}

bool has_new_bytes(const PathEntry& was, const PathEntry& is) {
  if (!shows_bytes(is) || !shows_bytes(was)) return shows_bytes(is);
  const Content &before = was.disk->state.content, &after = is.disk->state.content;
  return before.hash != after.hash || before.target != after.target;
}

void EventLog::open() {
  journal_.emplace(driver_.index(), driver_.kv(), current_time().wall_ms * 1000, kJournalBytes);
  driver_.index().add_listener(*this);
  raise({.type = "started", .server = home_.config.name});
}

void EventLog::raise(NodeEvent event) {
  append(event, current_time().wall_ms);
  driver_.post(Tick{});
}

static std::string noted_key(const NodeId& node) { return "noted/" + to_hex(node); }

void EventLog::forget(const NodeId& member) { driver_.index().drop_meta(noted_key(member)); }

void EventLog::note_members() {
  // The members that a new index begins with are no news.
  const bool is_new_index = !driver_.index().meta(noted_key(home_.identity.node));
  for (const Member& member : members_.all()) {
    if (member.state != MemberState::joined || driver_.index().meta(noted_key(member.node)))
      continue;
    driver_.index().put_meta(noted_key(member.node), "1");
    if (is_new_index) continue;
    const std::string admitter = members_.admitter_name(member);
    raise({.type = "joined",
           .server = member.name,
           .text = fmt::format("admitted by {}, at {}", admitter.empty() ? "nobody" : admitter,
                               fmt::join(member.addresses, " "))});
  }
}

void EventLog::on_entry(FolderId folder, std::string_view path, const PathEntry& was,
                        const PathEntry& is) {
  if (has_new_bytes(was, is)) {
    noted_.push_back(
        {{.type = "arrived", .path = std::string(path), .size = is.disk->state.content.size},
         folder,
         is.disk->dot.actor});
  } else if (shows_bytes(was) && !shows_bytes(is) && is.live && !has_bytes(is.live->content)) {
    noted_.push_back({{.type = "deleted", .path = std::string(path)}, folder, is.live->dot.actor});
  }
}

void EventLog::on_new_conflict(const Conflict& conflict) {
  const Record& loser = conflict.loser;
  noted_.push_back({{.type = "conflict",
                     .path = loser.path,
                     .size = loser.content.size,
                     .text = conflict_id(loser)},
                    loser.folder,
                    loser.dot.actor,
                    std::make_unique<Record>(loser)});
}

void EventLog::before_commit() {
  const NodeId& self = home_.identity.node;
  std::map<ActorId, NodeId> nodes;
  const std::uint64_t wall_ms = noted_.empty() ? 0 : current_time().wall_ms;
  for (auto& [event, folder, writer, loser] : std::exchange(noted_, {})) {
    NodeId& node = nodes[writer];
    if (node.is_zero())
      node =
          writer.is_zero() || writer == driver_.actor() ? self : driver_.replica().node_of(writer);
    if (event.type == "arrived" && node == self) event.type = "written";
    event.server = node == self ? home_.config.name : members_.name_of(node);
    if (loser) event.server = members_.writer_name(*loser);
    event.folder = folders_.name_of(folder);
    const Replica& replica = driver_.replica();
    if (!event.folder.empty() && !replica.is_disposable(folder) &&
        !replica.caches(folder).contains(event.path, Kind::file))
      append(event, wall_ms);
  }
  journal_->flush();
}

void EventLog::append(const NodeEvent& e, std::uint64_t wall_ms) {
  Writer w;
  w.reserve(64 + e.path.size());
  w.varint(wall_ms), w.bytes(e.type), w.bytes(e.folder), w.bytes(e.path), w.varint(e.size);
  w.bytes(e.server), w.bytes(e.text);
  journal_->append(w.data());
}

EventsReply EventLog::read(std::uint64_t since) const {
  EventsReply reply{{}, std::max(since, journal_->floor())};
  if (since != 0 && since < reply.cursor)
    reply.events.push_back({.cursor = reply.cursor,
                            .time = {current_time().wall_ms},
                            .type = "lost",
                            .text = "the events after this cursor are no longer kept"});
  for (const Journal::Item& item :
       journal_->read(reply.cursor, limits::events_listed - reply.events.size())) {
    Reader r(item.bytes);
    const auto text = [&r] { return std::string(r.bytes(r.left())); };
    reply.events.push_back(
        {item.number, WallTime{r.varint()}, text(), text(), text(), r.varint(), text(), text()});
    NodeEvent& event = reply.events.back();
    event.type = std::string(current_name(kRenamedEvents, event.type));
    // The event may be from before its folder became disposable.
    if (const auto folder = folders_.id_of(event.folder))
      event.path = driver_.replica().shown(*folder, event.path);
    reply.cursor = item.number;
  }
  return reply;
}

void EventLog::follow(const EventsRequest& request, ControlAnswer answer) {
  const std::uint64_t since =
      request.since.value_or(cursor() - std::min(request.tail, cursor() - journal_->floor()));
  if (since > cursor())
    return answer(fail(Error::Code::invalid,
                       "this server has not issued that cursor; use 0 to list all its events"));
  EventsReply reply = read(since);
  if (!reply.events.empty() || request.timeout_ms == 0) return answer(std::move(reply));
  if (followers_.size() >= kMaxFollowers)
    return answer(fail(Error::Code::busy, "too many clients wait for events; try again"));
  followers_.push_back(
      {since, Clock::now() + std::chrono::milliseconds(request.timeout_ms), std::move(answer)});
}

void EventLog::poll() {
  std::erase_if(followers_, [this](const Follower& follower) {
    EventsReply reply = read(follower.since);
    if (reply.events.empty() && Clock::now() < follower.deadline) return false;
    follower.answer(std::move(reply));
    return true;
  });
}

}  // namespace syncline
