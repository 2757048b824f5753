#include "node/replica/history/run.h"

#include "protocol/control/control.h"

namespace syncline::core {

namespace {

using Action = HistoryOrder::What;

constexpr std::size_t kVersionsPerTick = 512;
constexpr std::size_t kMaxUnapplied = Budget::kMaxTasks / 4;  // leaves room for uploads
// A run that writes waits long enough for a member to restart.
constexpr std::uint64_t kReadPatienceMs = kRequestTimeoutMs, kWritePatienceMs = 60'000;

HistoryQuery query_of(const HistoryOrder& order) {
  return {.folder = order.folder,
          .path = order.path,
          .subtree = order.what != Action::list && order.what != Action::version,
          .period = {order.at_ms, order.what == Action::rewind ? order.at_ms : kNever}};
}

}  // namespace

Run::Run(FolderHistory& history, const Peers& peers, Survey::Ask ask, HistoryOrder what, Hlc began,
         bool resumed)
    : order(std::move(what)),
      survey(history.folder, peers, query_of(order), std::move(ask),
             order.writes() ? kWritePatienceMs : kReadPatienceMs, resumed),
      history_(history),
      restorer_(history, order, began, view_),
      pattern_(order.what == Action::undelete ? IgnoreRules::parse("- " + order.match)
                                              : IgnoreRules()),
      await_until_ms_(history.folder.now_ms() + kRequestTimeoutMs) {
  for (const auto& [node, peer] : peers) awaited_.merge(peer.vector);
  if (!pattern_.problems().empty())
    end(Error{Error::Code::invalid, "bad pattern: " + pattern_.problems().front().text});
}

// A change that this node has not heard of yet would look as if it needed no undoing.
bool Run::may_go_on() {
  const FolderScope& folder = history_.folder;
  if (order.what == Action::list) return true;
  return (folder.scanned || order.dry_run) &&
         (folder.index.vector().covers(awaited_) || folder.now_ms() >= await_until_ms_) &&
         restorer_.poll_unapplied() <= kMaxUnapplied - kVersionsPerTick;
}

void Run::tick() {
  has_more_ = false;
  if (view_.over || !may_go_on()) return;
  for (std::size_t n = 0; n < kVersionsPerTick && !surveyed_ && !view_.over; ++n) {
    if (!survey.fill()) return void(has_more_ = survey.has_local_work());
    if (!std::exchange(checked_reach_, true) && !check_reach()) return;
    if (auto version = survey.next())
      order.what == Action::list ? list(*std::move(version)) : consider(*std::move(version));
    else
      end_survey();
  }
  has_more_ = !surveyed_;
  if (surveyed_ && !view_.over && restorer_.poll_unapplied() == 0) end();
}

bool Run::check_reach() {
  view_.since_ms = survey.since_ms();
  if (!view_.since_ms && order.what != Action::list)
    end(Error{Error::Code::refused, "no server keeps a history; see [history] in config.toml"});
  else if (order.what == Action::rewind && order.at_ms < *view_.since_ms)
    end(Error{Error::Code::refused,
              "the history does not reach back that far; the earliest time that works is " +
                  iso8601({*view_.since_ms})});
  return !view_.over;
}

void Run::list(FoundVersion version) {
  auto& versions = view_.versions;
  if (version.record.content.kind == Kind::deleted) return;
  // A peer may know of a successor that has not arrived here.
  if (!versions.empty() && versions.front().record.dot == version.record.dot) return;
  view_.more = versions.size() == limits::history_listed;
  view_.more ? end() : versions.push_back(std::move(version));
}

void Run::consider(FoundVersion version) {
  Record& record = version.record;
  if (choice_ && choice_->record.path != record.path) restore_choice();
  if (!prefers(version)) return;
  // A file that is newer than the time did not exist then, unless a past version follows.
  if (order.what == Action::rewind && version.is_live() && version.from_ms > order.at_ms &&
      record.content.kind != Kind::directory)
    record.content = {};
  choice_ = std::move(version);
}

// Returns whether the version is a better choice than the newer ones of its path.
bool Run::prefers(const FoundVersion& version) {
  const Record& record = version.record;
  const FolderScope& folder = history_.folder;
  if (order.what == Action::rewind) return !choice_ || choice_->is_live();
  if (record.content.kind == Kind::deleted) return false;
  if (order.what == Action::version) {
    if (!conflict_id(record).starts_with(order.match)) return false;
    if (choice_ && choice_->record.dot != record.dot)
      end(Error{Error::Code::invalid, "several versions have such an id; give more digits"});
    return true;
  }
  if (version.is_live()) return false;
  const PathEntry entry = folder.get(record.path);
  if (order.what == Action::undelete)
    return !exists(entry) && (!choice_ || !choice_->is_restorable()) &&
           pattern_.ignores(record.path, record.content.kind == Kind::directory);
  const Members& members = folder.ledger.members;
  return members.node_of(version.replaced_on) == order.writer &&
         (!exists(entry) || members.node_of(entry.live->dot.actor) == order.writer) &&
         (!entry.live || entry.live->base != kRestoredBase) &&
         (!choice_ || version.is_restorable());
}

void Run::restore_choice() {
  FoundVersion version = *std::exchange(choice_, std::nullopt);
  const bool existed = version.record.content.kind != Kind::deleted;
  found_any_ = true;
  if (!version.is_live() || !existed || !order.as.empty()) restorer_.restore(std::move(version));
}

void Run::end_survey() {
  surveyed_ = true;
  if (choice_) restore_choice();
  restorer_.finish();
  if (order.what == Action::reject && order.writes()) history_.brake.close(order.writer, 0);
  if (found_any_ || order.what == Action::list) return;
  if (order.what == Action::undelete)
    end(Error{Error::Code::not_found, "no deleted path in the history matches " + order.match});
  else if (!order.path.empty())
    end(Error{Error::Code::not_found,
              "no server has such a version; see: syncline history " + shell_word(order.path)});
}

void Run::end(std::optional<Error> error) {
  view_.over = true;
  view_.error = std::move(error);
  view_.absent = survey.absent();
}

}  // namespace syncline::core
