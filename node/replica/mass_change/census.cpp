#include "node/replica/mass_change/census.h"

namespace syncline::core {

Census::Census(const FolderScope& folder, const HistoryTable& table, const Retention& retention,
               std::vector<MassChange> alarms)
    : folder_(folder), table_(table), retention_(retention), alarms_(std::move(alarms)) {
  for (MassChange& alarm : alarms_) alarm.files = alarm.bytes = 0;
}

bool Census::read_page() {
  const auto rows = table_.oldest(cursor_, kPageEntries / 2);
  for (const HistoryRow& row : rows) count(row, folder_.ledger.members.node_of(row.replaced_on));
  if (!rows.empty()) cursor_ = age_position(rows.back());
  return rows.size() == kPageEntries / 2;
}

void Census::count_damage(const HistoryRow& row, MassChange& alarm) {
  if (row.until_ms <= alarm.period.first_ms || row.is_overruled) return;
  const Content& content = row.record.content;
  const PathEntry& entry = folder_.peek(row.record.path);
  // A change that this node is deliberately not applying to its disk keeps the alarm open. The
  // writer may have deleted a file that was uploaded after the alarm began. A rewind to the alarm's
  // time does not undo that, and ending the alarm would let the deletion through.
  if (entry.held == Held::unapplied) unfinished_.insert(alarm.writer);
  if (content.kind != Kind::file || row.from_ms > alarm.period.first_ms) return;
  const bool is_back = entry.live && same_bytes(entry.live->content, content);
  // The contents were never destroyed. The change was a chmod, for example.
  if (is_back && entry.live->cause != Cause::restore) return;
  ++alarm.files;
  alarm.bytes += content.size;
  (is_back ? restored_ : unfinished_).insert(alarm.writer);
}

// Adds the version's size to its top directories. To bound the memory, directories with a
// negligible share are dropped when the table is full.
void Census::count_directories(const HistoryRow& row) {
  constexpr std::size_t kLevels = 4, kMostDirectories = 1'000;
  const std::string& path = row.record.path;
  const std::uint64_t size = row.record.content.size, total = directory_bytes_[""] += size;
  std::size_t slash = path.find('/');
  for (std::size_t level = 0; level < kLevels && slash != path.npos; ++level) {
    directory_bytes_[path.substr(0, slash)] += size;
    slash = path.find('/', slash + 1);
  }
  if (directory_bytes_.size() < kMostDirectories) return;
  const std::uint64_t negligible = total / (kMostDirectories / kLevels / 2);
  std::erase_if(directory_bytes_, [&](const auto& each) { return each.second <= negligible; });
}

// All directories with over two thirds of the bytes lie on one path, so the last match is the
// deepest.
std::string Census::main_directory() const {
  std::string found;
  const auto all = directory_bytes_.find("");
  for (const auto& [path, bytes] : directory_bytes_) {
    if (path.empty() || bytes <= all->second / 3 * 2) continue;
    if (exists(folder_.peek(path))) found = path;
  }
  return found;
}

void Census::count(const HistoryRow& row, const NodeId& writer) {
  // Changes of the last hour are recorded by the second, and older ones by the minute, to save
  // memory.
  constexpr std::uint64_t kFineMs = 3'600'000;
  for (MassChange& alarm : alarms_)
    if (alarm.writer == writer) count_damage(row, alarm);
  if (retention_.protects(row)) count_directories(row);
  const auto explains = [&](const MassChange& alarm) {
    return alarm.over_quota && alarm.writer == writer && row.until_ms > alarm.period.first_ms;
  };
  if (!retention_.protects(row) || std::ranges::any_of(alarms_, explains)) return;
  const Footprint space = table_.share_of(row);
  Share& share = shares_[writer];
  share.space += space;
  ++share.rows;
  const bool is_late = row.until_ms + kFineMs > folder_.env.now.wall_ms;
  share.timeline.add(row.until_ms, 1, space.bytes, is_late ? 1'000 : 60'000);
}

// Blames the writer with the largest share. The reported change covers the excess, and at least a
// quarter of the limit, so that approving it frees enough space to avoid another alarm soon after.
std::optional<MassChange> Census::find_excess(std::uint64_t max_versions) const {
  const Footprint allowance = retention_.allowance();
  const auto excess_of = [&](std::uint64_t limit, auto amount) -> std::optional<MassChange> {
    std::uint64_t total = 0;
    for (const auto& [writer, share] : shares_) total += amount(share);
    if (total <= limit) return std::nullopt;
    const auto& [writer, most] =
        *std::ranges::max_element(shares_, {}, [&](auto& each) { return amount(each.second); });
    const double part =
        static_cast<double>(std::max(total - limit, limit / 4)) / static_cast<double>(amount(most));
    const auto of = [&](std::uint64_t all) {
      return static_cast<std::uint64_t>(static_cast<double>(all) * std::min(part, 1.0));
    };
    const std::uint64_t files = of(most.rows), bytes = of(most.space.bytes);
    return MassChange{
        writer, most.timeline.burst(files, bytes > 0 ? bytes : kNever), files, bytes, false, true};
  };
  auto change = excess_of(allowance.bytes, [](const Share& s) { return s.space.bytes; });
  if (!change) change = excess_of(allowance.inodes, [](const Share& s) { return s.space.inodes; });
  return change ? change : excess_of(max_versions, [](const Share& s) { return s.rows; });
}

}  // namespace syncline::core
