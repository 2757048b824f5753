#include "node/replica/history/histories.h"

#include <fmt/format.h>

#include "protocol/text/plural.h"

namespace syncline::core {

constexpr std::size_t kMaxRuns = 16;
constexpr std::string_view kRewindKey = "rewind", kPausesKey = "rewind pauses";

static Bytes encode_running_order(const HistoryOrder& order, Hlc began) {
  Writer out;
  out.u8(static_cast<std::uint8_t>(order.what)), out.u32(order.folder), out.bytes(order.path);
  out.u64(order.at_ms), out.bytes(order.match), out.bytes(order.as), out.id(order.writer);
  out.u8(order.remove_new), out.u64(began.value);
  out.u64(order.until_ms), out.u64(order.closed_ms);
  for (const HistoryOrder::Target& target : order.targets)
    out.bytes(target.path), out.bytes(target.pattern), out.u64(target.after_ms);
  return out.take();
}

// The pauses have a value of their own, so that release 1.8.0 can still read the order.
static Bytes encode_pauses(const HistoryOrder& order, Hlc began) {
  Writer out;
  const auto put = [&out](const Pauses& pauses) {
    out.varint(pauses.periods.size());
    for (const Period& pause : pauses.periods)
      out.varint(pause.first_ms), out.varint(pause.last_ms);
  };
  out.u64(began.value);
  put(order.pauses);
  for (const HistoryOrder::Target& target : order.targets) put(target.pauses);
  return out.take();
}

static void decode_pauses(BytesView saved, Hlc began, HistoryOrder& order) {
  Reader in(saved);
  const auto get = [&in](Pauses& pauses) {
    for (std::uint64_t n = in.varint(); n > 0 && in.ok(); --n)
      pauses.periods.push_back({in.varint(), in.varint()});
  };
  if (in.u64() != began.value) return;
  get(order.pauses);
  for (HistoryOrder::Target& target : order.targets) get(target.pauses);
}

void Histories::add_folder(Tree& tree) {
  folders_.try_emplace(tree.folder().id, tree, peers_, requests_);
}

void Histories::remove_folder(FolderId folder) {
  if (writing_ != 0 && runs_.at(writing_).order.folder == folder) end_writing();
  std::erase_if(runs_, [&](const auto& run) { return run.second.order.folder == folder; });
  folders_.erase(folder);
}

Result<std::uint64_t> Histories::start(HistoryOrder order) {
  resume();
  FolderHistory* history = find(order.folder);
  if (!history) return fail(Error::Code::not_found, "this server does not have the folder");
  FolderScope& folder = history->folder;
  if (order.writes() && folder.policy.receive_only())
    return fail(Error::Code::refused,
                "this server is receive-only; run the command on another server");
  if (order.writes() && (folder.stopped() || !trusts_clock_))
    return fail(Error::Code::refused, "the folder is not in service here; see: syncline status");
  if (order.writes() && writing_ != 0)
    return fail(Error::Code::busy, "this server is still restoring other files; try again later");
  const bool copies = !order.as.empty() && order.what != HistoryOrder::What::protect;
  if (copies && is_at_or_below(order.as, order.path))
    return fail(Error::Code::invalid, "--as must name a path outside of what is restored");
  // The target of --as, the option that restores to another path, must be new, so that the files of
  // a private directory cannot end up in an existing public one.
  if (copies && exists(folder.peek(order.as)))
    return fail(Error::Code::exists, order.as + " already exists; choose another path");
  if (runs_.size() >= kMaxRuns) {
    const auto old = std::ranges::find_if(runs_, [](auto& run) { return run.second.view().over; });
    if (old == runs_.end()) return fail(Error::Code::full, "too many requests; try again");
    runs_.erase(old);
  }
  const Hlc now = std::max(folder.ledger.clock.last(), folder.ledger.clock.at(env_.now.wall_ms));
  const Hlc began = std::min(now, order.began.value_or(now));
  if (order.writes()) {
    env_.save(kRewindKey, encode_running_order(order, began));
    env_.save(kPausesKey, encode_pauses(order, began));
  }
  return add_run(std::move(order), began, false);
}

void Histories::resume() {
  if (std::exchange(resumed_, true)) return;
  const Bytes saved = env_.load(kRewindKey);
  Reader in(saved);
  const auto text = [&] { return std::string(in.bytes(limits::control_path_bytes)); };
  HistoryOrder order{static_cast<HistoryOrder::What>(in.u8()),
                     in.u32(),
                     text(),
                     in.u64(),
                     text(),
                     text(),
                     in.id<NodeId>(),
                     in.u8() != 0};
  const Hlc began{in.u64()};
  if (in.ok() && in.left() > 0) {  // an order that was stored by 1.8.0 or earlier may end here
    order.until_ms = in.u64();
    order.closed_ms = in.u64();
  }
  while (in.ok() && in.left() > 0) order.targets.push_back({text(), text(), in.u64()});
  if (!in.done()) return;
  decode_pauses(env_.load(kPausesKey), began, order);
  const FolderHistory* history = find(order.folder);
  if (!history || history->folder.policy.receive_only()) return env_.save(kRewindKey, "");
  env_.info("continuing the rewind that was interrupted");
  add_run(std::move(order), began, true);
}

Request Histories::ask(const NodeId& member, HistoryQuery query,
                       Requests::Handler<HistoryPage> handler) {
  if (member != env_.options.self)
    return requests_.ask(member, std::move(query), kNever, std::move(handler));
  Request request = requests_.expect(member, kNever, std::move(handler));
  query.id = request.id();
  on_query(member, query);
  return request;
}

std::uint64_t Histories::add_run(HistoryOrder order, Hlc began, bool resumed) {
  // IDs come from the clock, because a client may still ask for an ID from before a restart.
  last_run_ = std::max(last_run_ + 1, env_.now.wall_ms);
  if (order.writes()) writing_ = last_run_;
  FolderHistory& history = *find(order.folder);
  runs_.try_emplace(last_run_, history, peers_, requests_, std::bind_front(&Histories::ask, this),
                    std::move(order), began, resumed);
  return last_run_;
}

void Histories::end_writing() {
  const HistoryView& view = runs_.at(std::exchange(writing_, 0)).view();
  env_.save(kRewindKey, "");
  env_.discard(kPausesKey);
  if (view.error)
    return env_.warn("nothing restored: " + env_.shown(view.order.folder, view.error->message));
  env_.info(fmt::format("from the history: {} restored, {} reverted, {} removed, {} failed",
                        counted(view.restored, "file"), view.reverted, view.removed, view.failed));
}

HistoryView* Histories::view(std::uint64_t run) {
  return runs_.contains(run) ? &runs_.at(run).view() : nullptr;
}

void Histories::deliver(const InternalEvent& event) {
  if (FolderHistory* history = find(event.folder)) return history->deliver(event);
  if (event.folder != kClusterFolder) return;
  for (auto& [id, history] : folders_) {
    history.purges.on_value(event.path);
    history.book.on_value(event.path);
  }
}

void Histories::on_query(const NodeId& asker, const HistoryQuery& query) {
  const auto reply = [this, asker](HistoryPage page) {
    if (asker == env_.options.self) return requests_.on_answer(asker, std::move(page));
    if (peers_.greeted(asker)) env_.send(asker, Lane::control, std::move(page));
  };
  FolderHistory* history = find(query.folder);
  if (history) {
    history->answer(query, reply);
  } else {
    reply({.id = query.id});
  }
}

void Histories::on_offer(const NodeId& peer, HistoryOffer offer) {
  if (FolderHistory* history = find(offer.folder))
    return history->receiver.on_offer(peer, std::move(offer));
  env_.send(peer, Lane::control, OfferAnswer{offer.id, OfferAnswer::What::declined});
}

void Histories::on_link_up(const NodeId& peer) {
  for (auto& [id, run] : runs_) run.on_link_up(*peers_.greeted(peer));
  for (auto& [id, history] : folders_) history.sender.on_link_up(*peers_.greeted(peer));
}

void Histories::on_link_down(const NodeId& peer) {
  for (auto& [id, history] : folders_) {
    history.sender.on_link_down(peer);
    history.receiver.on_link_down(peer);
  }
}

void Histories::prepare_stop() {
  for (auto& [id, history] : folders_) history.dates.save();
}

void Histories::tick_offers(Exit exit) {
  for (auto& [id, history] : folders_) {
    history.receiver.tick(exit != Exit::staying);
    history.sender.tick(exit);
  }
}

bool Histories::has_handed_over() const {
  return std::ranges::all_of(folders_, [](auto& f) { return f.second.sender.has_handed_over(); });
}

void Histories::tick(bool trusts_clock) {
  trusts_clock_ = trusts_clock;
  resume();
  for (auto& [id, history] : folders_) {
    history.dates.tick();
    history.purges.tick(peers_);
    history.cached_bytes.tick();
    history.guard.tick(peers_);
    if (trusts_clock) history.retention.tick();
  }
  for (auto& [id, run] : runs_) run.tick();
  if (writing_ != 0 && runs_.at(writing_).view().over) end_writing();
}

std::uint64_t Histories::next_tick_ms() const {
  std::uint64_t due = kNever;
  for (const auto& [id, history] : folders_) {
    due = std::min({due, history.purges.next_tick_ms(), history.guard.next_tick_ms(),
                    history.cached_bytes.next_tick_ms(), history.sender.next_tick_ms(),
                    history.receiver.next_tick_ms(),
                    trusts_clock_ ? history.retention.next_tick_ms() : kNever});
  }
  for (const auto& [id, run] : runs_) due = std::min(due, run.next_tick_ms());
  return due;
}

void Histories::check_invariants(InvariantReport& report) const {
  for (const auto& [id, history] : folders_) history.sender.check_invariants(report);
}

}  // namespace syncline::core
