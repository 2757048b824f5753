#include "node/replica/history/brake.h"

#include <fmt/format.h>

namespace syncline::core {

constexpr std::size_t kMaxBrakeValues = 16'384;

Brake::Brake(FolderScope& folder, Retention& retention, const HistoryPolicy& policy)
    : folder_(folder),
      retention_(retention),
      policy_(policy),
      directory_("brake/" + std::to_string(folder.id)) {
  load();
}

// Returns zero if the version does not count.
NodeId Brake::writer_to_watch(const Record& version, std::uint64_t at_ms) {
  if (policy_.brake == BrakeMode::off || version.base == kRestoredBase ||
      version.base == kRepeatedBase)
    return {};
  if (last_writer_.first != version.dot.actor || last_writer_.second.is_zero())
    last_writer_ = {version.dot.actor, folder_.ledger.members.node_of(version.dot.actor)};
  const NodeId& writer = last_writer_.second;
  const bool counts = writer != folder_.env.options.self && at_ms > judged_until_ms_[writer] &&
                      std::ranges::count(alarms_, writer, &MassChange::writer) == 0;
  return counts ? writer : NodeId{};
}

bool Brake::is_still_live(const Hash128& content) const {
  constexpr std::size_t kNamesSearched = 8;
  return std::ranges::any_of(folder_.index.paths_with(folder_.id, content, kNamesSearched),
                             [&](const std::string& path) {
                               const PathEntry entry = folder_.get(path);
                               return exists(entry) && entry.live->content.hash == content;
                             });
}

void Brake::on_replaced(const PastVersion& past, const Record& successor,
                        std::uint64_t folder_bytes) {
  const Content& content = past.record.content;
  touched_.clear();
  const bool is_upload = !needs_bytes(content) && successor.content.kind == Kind::file;
  if (content.kind == Kind::deleted || is_upload) return;
  if (needs_bytes(content) && content.hash == successor.content.hash) touched_ = successor.path;
  const NodeId writer = writer_to_watch(successor, past.until_ms);
  if (writer.is_zero()) return;
  DamageMeter& meter = meters_[writer];
  if (!same_data(content, successor.content)) meter.note_change(past.until_ms);
  if (!needs_bytes(content)) return;
  churn_.add(writer, past, successor.content, folder_.env.now.wall_ms);
  if (!is_destructive(content, successor.content)) return;
  if (meter.has_forgotten_copies() && is_still_live(content.hash)) return;
  meter.add(past.until_ms, content, folder_bytes);
  if (const auto change = meter.judge(policy_))
    raise_alarm({writer, change->period, change->files, change->bytes});
}

void Brake::judge_churn() {
  auto change = churn_.judge(folder_.env.now.wall_ms);
  if (!change || std::ranges::count(alarms_, change->writer, &MassChange::writer) > 0) return;
  // The damage may have begun with small files. A reject must reach back to them.
  if (const auto damage = meters_[change->writer].judge({.brake_files = 1, .brake_percent = 0});
      damage && damage->period.last_ms >= change->period.first_ms)
    change->period.first_ms = std::min(change->period.first_ms, damage->period.first_ms);
  raise_alarm(*change);
}

void Brake::raise_alarm(const MassChange& change) {
  const NodeId& writer = change.writer;
  Writer out;
  out.id(writer), out.varint(change.period.first_ms), out.varint(change.period.last_ms);
  out.varint(change.files), out.varint(change.bytes);
  folder_.ledger.put_value(
      fmt::format("{}/alarms/{}-{}", directory_, to_hex(writer), to_hex(folder_.env.options.self)),
      out.take());
  load();  // before the rest of this message is applied
}

void Brake::on_announced(const std::string& path) {
  if (policy_.brake == BrakeMode::off || path == touched_) return;
  const PathEntry& cached = folder_.peek(path);
  if (!exists(cached) || is_on_disk(cached)) return;
  if (folder_.path_with(Hash128(cached.live->content.hash)).empty()) return;
  const PathEntry entry = folder_.get(path);
  const std::uint64_t at_ms = entry.live->hlc.ms();
  const NodeId writer = writer_to_watch(*entry.live, at_ms);
  if (!writer.is_zero()) meters_[writer].add_copy(at_ms, entry.live->content);
}

void Brake::on_value(const std::string& name) { stale_ |= is_within(name, directory_); }

void Brake::close(const NodeId& writer, std::uint64_t grace_ms) {
  std::uint64_t until_ms = folder_.ledger.clock.tick().ms() + grace_ms;
  for (const MassChange& alarm : alarms_) {
    if (alarm.writer == writer) until_ms = std::max(until_ms, alarm.period.last_ms);
  }
  Writer out;
  out.id(writer), out.varint(until_ms);
  folder_.ledger.put_value(directory_ + "/verdicts/" + to_hex(writer), out.take());
}

void Brake::load() {
  const auto for_each_value = [&](const char* kind, const auto& visit) {
    for (const auto& [name, entry] :
         folder_.index.below(kClusterFolder, directory_ + kind, "", kMaxBrakeValues)) {
      Reader in(exists(entry) ? BytesView(entry.live->content.target) : BytesView());
      if (exists(entry)) visit(in.id<NodeId>(), in, entry.live->hlc.ms() + limits::clock_ahead_ms);
    }
  };
  auto before = std::exchange(judged_until_ms_, {});
  for_each_value("/verdicts", [&](const NodeId& writer, Reader& in, std::uint64_t latest_ms) {
    judged_until_ms_[writer] = std::min(in.varint(), latest_ms + DamageMeter::kWindowMs);
    if (judged_until_ms_[writer] != before[writer]) meters_.erase(writer), churn_.reset();
  });
  std::map<NodeId, MassChange> open;  // of several members' reports, the earliest
  for_each_value("/alarms", [&](const NodeId& writer, Reader& in, std::uint64_t latest_ms) {
    const MassChange alarm{
        writer, {in.varint(), std::min(in.varint(), latest_ms)}, in.varint(), in.varint()};
    if (!in.ok() || alarm.period.last_ms <= judged_until_ms_[writer]) return;
    MassChange& known = open.try_emplace(writer, alarm).first->second;
    if (alarm.period.first_ms < known.period.first_ms) known = alarm;
  });

  std::vector<Period> pins;
  std::set<NodeId> braked;
  alarms_.clear();
  for (const auto& [writer, alarm] : open) {
    if (alarms_.size() == limits::members) break;
    alarms_.push_back(alarm);
    pins.push_back(alarm.period);
    if (policy_.brake == BrakeMode::hold && writer != folder_.env.options.self)
      braked.insert(writer);
  }
  retention_.set_pins(std::move(pins));
  if (!std::ranges::includes(braked, folder_.policy.braked)) release_after_.emplace();
  folder_.policy.braked = std::move(braked);
}

void Brake::tick() {
  if (std::exchange(stale_, false)) load();
  judge_churn();
  if (!release_after_) return;
  const auto page = folder_.index.held(folder_.id, *release_after_, kPageEntries);
  for (const std::string& path : page) {
    if (folder_.policy.hold_for(path, folder_.get(path)) == Held::no)
      folder_.release(path, Held::unapplied);
  }
  release_after_ = page.empty() ? std::nullopt : std::optional(page.back());
}

}  // namespace syncline::core
