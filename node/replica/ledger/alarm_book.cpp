#include "node/replica/ledger/alarm_book.h"

#include <fmt/format.h>

namespace syncline::core {

constexpr std::size_t kMaxAlarmValues = 16'384, kMaxVerdicts = 128;
constexpr std::uint64_t kWarningMs = 24 * 3'600'000;
constexpr unsigned kMass = 1, kOverQuota = 2, kHolds = 4;  // the flags of a report

static void read_verdicts_into(AlarmBook::Verdicts& all, Reader& in, std::uint64_t latest_ms) {
  std::vector<AlarmBook::Verdict>& verdicts = all[in.id<NodeId>()];
  while (in.ok() && in.left() > 0 && verdicts.size() < kMaxVerdicts)
    verdicts.push_back({{in.varint(), std::min(in.varint(), latest_ms)}, in.u8() != 0});
}

static Bytes encode_verdicts(const NodeId& writer, std::vector<AlarmBook::Verdict> verdicts,
                             const AlarmBook::Verdict& latest) {
  if (verdicts.size() == kMaxVerdicts) verdicts.erase(verdicts.begin());
  verdicts.push_back(latest);
  Writer out;
  out.id(writer);
  for (const auto& [period, approves] : verdicts) {
    out.varint(period.first_ms);
    out.varint(period.last_ms);
    out.u8(approves);
  }
  return out.take();
}

AlarmBook::AlarmBook(Env& env, Ledger& ledger, FolderId folder)
    : env_(env), ledger_(ledger), directory_("brake/" + std::to_string(folder)) {}

void AlarmBook::load() {
  open_.clear();
  verdicts_.clear();
  own_.clear();
  own_dates_ms_.clear();
  expiry_ms_ = kNever;
  stale_ = false;
  for (const auto& [kind, read] : {std::pair("/verdicts", &AlarmBook::read_verdicts),
                                   std::pair("/alarms", &AlarmBook::read_report)}) {
    for (const auto& [name, entry] :
         env_.index.below(kClusterFolder, directory_ + kind, "", kMaxAlarmValues)) {
      if (!exists(entry)) continue;
      Reader in(entry.live->content.target);
      // Times in a value are capped at about the time of its writing, so that no report or verdict
      // can cover future changes.
      (this->*read)(in, entry.live->hlc.ms() + limits::clock_ahead_ms);
    }
  }
  if (env_.options.archive) read_own_verdicts();
  const auto before = std::exchange(counted_, {});
  for (const auto& [writer, counted] : before) recount(counted);
}

void AlarmBook::read_verdicts(Reader& in, std::uint64_t latest_ms) {
  read_verdicts_into(verdicts_, in, latest_ms);
}

void AlarmBook::read_own_verdicts() {
  own_verdicts_.clear();
  for (const auto& [name, value] : env_.index.metas("archive/" + directory_ + '/')) {
    Reader in(value);
    read_verdicts_into(own_verdicts_, in, kNever);
  }
}

void AlarmBook::read_report(Reader& in, std::uint64_t latest_ms) {
  const NodeId writer = in.id<NodeId>(), reporter = in.id<NodeId>();
  MassChange one{writer, {in.varint(), std::min(in.varint(), latest_ms)}, in.varint(), in.varint()};
  const std::uint64_t flags = in.varint();
  const std::uint64_t date_ms = in.left() > 0 ? std::min(in.varint(), latest_ms) : latest_ms;
  one.repeats = in.left() > 0 ? in.varint() : 0;
  // A mere warning (only kMass) expires. So does any report of a member that has left the cluster,
  // because that member can no longer withdraw it.
  const bool lasts = flags != kMass && std::ranges::binary_search(ledger_.members.ids(), reporter);
  const std::uint64_t end_ms = lasts ? kNever : date_ms + kWarningMs;
  if (!in.ok() || one.period.last_ms <= last_verdict(writer).period.last_ms ||
      end_ms <= env_.now.wall_ms)
    return;
  expiry_ms_ = std::min(expiry_ms_, end_ms);
  one.is_mass = (flags & kMass) != 0;
  one.over_quota = (flags & kOverQuota) != 0;
  if ((flags & kHolds) != 0) one.held_on = {reporter};
  if (reporter == env_.options.self) {
    own_[writer] = one;
    own_dates_ms_[writer] = date_ms;
  }
  const auto known = std::ranges::find(open_, writer, &MassChange::writer);
  if (known == open_.end()) {
    if (open_.size() < limits::members) open_.push_back(one);
    return;
  }
  // The highest count is the most recent one, because counts only grow, and a reporter that is down
  // cannot update its own.
  if (one.files > known->files) known->take_counts(one);
  known->merge(one);
}

MassChange AlarmBook::own(const NodeId& writer) const {
  return own_.contains(writer) ? own_.at(writer) : MassChange{writer, {kNever, 0}};
}

AlarmBook::Verdict AlarmBook::last_verdict(const NodeId& writer) const {
  const auto found = verdicts_.find(writer);
  return found == verdicts_.end() || found->second.empty() ? Verdict{{0, 0}} : found->second.back();
}

bool AlarmBook::recount(const MassChange& counted) {
  const auto alarm = std::ranges::find(open_, counted.writer, &MassChange::writer);
  if (alarm == open_.end() || alarm->period.first_ms != counted.period.first_ms) return false;
  alarm->take_counts(counted);
  return std::exchange(counted_[counted.writer], counted).files != counted.files;
}

void AlarmBook::report(const MassChange& change) { write_report(change, std::nullopt); }

void AlarmBook::correct_report(const MassChange& alarm) {
  if (!own_.contains(alarm.writer) || own_.at(alarm.writer).files == alarm.files) return;
  MassChange own = own_.at(alarm.writer);
  own.period.first_ms = alarm.period.first_ms;
  own.take_counts(alarm);
  write_report(own, own_dates_ms_.at(alarm.writer));
}

void AlarmBook::write_report(const MassChange& change, std::optional<std::uint64_t> date_ms) {
  const unsigned flags = (change.is_mass ? kMass : 0) | (change.over_quota ? kOverQuota : 0) |
                         (change.held_on.empty() ? 0 : kHolds);
  const NodeId &writer = change.writer, &self = env_.options.self;
  Writer out;
  out.id(writer), out.id(self), out.varint(change.period.first_ms);
  out.varint(std::max(change.period.last_ms, last_verdict(writer).period.last_ms + 1));
  out.varint(change.files), out.varint(change.bytes), out.varint(flags);
  if (date_ms || change.repeats > 0) out.varint(date_ms.value_or(env_.now.wall_ms));
  if (change.repeats > 0) out.varint(change.repeats);
  ledger_.put_value(fmt::format("{}/alarms/{}-{}", directory_, to_hex(writer), to_hex(self)),
                    flags != 0 ? std::optional(out.take()) : std::nullopt);
}

void AlarmBook::decide(const NodeId& writer, bool approves) {
  const auto alarm = std::ranges::find(open_, writer, &MassChange::writer);
  if (alarm == open_.end()) return;
  const std::uint64_t last_ms = std::max(ledger_.clock.tick().ms(), alarm->period.last_ms);
  const Verdict verdict{{alarm->period.first_ms, last_ms}, approves};
  const std::string name = directory_ + "/verdicts/" + to_hex(writer);
  ledger_.put_value(name, encode_verdicts(writer, verdicts_[writer], verdict));
  if (env_.options.archive && approves)
    env_.save("archive/" + name, encode_verdicts(writer, own_verdicts_[writer], verdict));
}

}  // namespace syncline::core
