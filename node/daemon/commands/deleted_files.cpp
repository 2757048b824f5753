#include "node/daemon/commands/deleted_files.h"

#include <set>
#include <tuple>

#include "protocol/attributes.h"

namespace syncline {

// Returns the position in the order of age that precedes all rows stored at `ms`.
static Bytes before_time(std::uint64_t ms) { return age_position({{}, ms}).substr(0, sizeof ms); }

// The table can only be read forwards. So this goes back in slices of time that double. Of a slice
// that does not fit, it takes the beginning.
static std::vector<HistoryRow> recent_rows(const HistoryTable& table, std::uint64_t now_ms) {
  constexpr std::size_t kStep = 20;
  std::vector<HistoryRow> rows;
  std::uint64_t end_ms = now_ms + 1;
  for (std::uint64_t span_ms = 1000; end_ms > 0; span_ms *= 2) {
    const std::uint64_t begin_ms = end_ms - std::min(end_ms, span_ms);
    for (Bytes after = before_time(begin_ms); rows.size() + kStep <= limits::history_listed;) {
      auto page = table.oldest(after, kStep);
      std::erase_if(page, [&](const HistoryRow& row) { return row.stored_ms >= end_ms; });
      rows.insert(rows.end(), page.begin(), page.end());
      if (page.size() < kStep) break;
      after = age_position(page.back());
    }
    end_ms = begin_ms;
  }
  std::ranges::stable_sort(rows, std::greater{}, &HistoryRow::until_ms);
  return rows;
}

// False for a version that has come back, or has only got other attributes.
bool DeletedFiles::is_gone(const Record& version) const {
  const Content& past = version.content;
  if (past.kind == Kind::deleted) return false;
  const PathEntry* entry = driver_.index().peek(version.folder, version.path);
  return !entry || !entry->live || !same_data(entry->live->content, past);
}

// Leaves out each replaced version whose contents a later version of its path has, too. That is the
// copy that a joining server has brought along, or the file before a chmod. `versions` has the
// later ones first, and `previous` is the last version of the page before.
template <class Version>
DeletedReply DeletedFiles::reply_of(const Filter& filter, const std::vector<Version>& versions,
                                    const std::optional<HistoryRow>& previous) const {
  const IgnoreRules pattern = IgnoreRules::parse("- " + filter.pattern);
  const std::string ignore_file = '/' + std::string(kIgnoreFile);  // no pattern matches that
  std::set<std::tuple<std::string, Hash128, std::string>> seen;
  const auto is_first = [&](const Record& record) {
    return seen.emplace(record.path, record.content.hash, record.content.target).second;
  };
  if (previous) is_first(previous->record);
  DeletedReply reply{.folders = filter.folders};
  for (const PastVersion& version : versions) {
    const Record& record = version.record;
    const bool matches = filter.pattern == "*" || pattern.ignores(record.path, false) ||
                         (filter.pattern == ignore_file && record.path == kIgnoreFile);
    if (!matches || !(is_first(record) || version.replaced_by == Kind::deleted)) continue;
    const bool is_directory = record.content.kind == Kind::directory;
    if (is_directory && !filter.has_directories) continue;
    if (version.until_ms < filter.since_ms || !is_gone(record)) continue;
    reply.files.push_back({folders_.name_of(filter.folder),
                           driver_.replica().shown(filter.folder, record.path),
                           conflict_id(record),
                           record.content.size,
                           {version.until_ms},
                           members_.name_of(driver_.replica().node_of(version.replaced_on)),
                           version.replaced_by != Kind::deleted,
                           is_directory});
  }
  return reply;
}

DeletedReply DeletedFiles::recent(const Filter& filter) const {
  const HistoryTable table(driver_.index(), filter.folder);
  DeletedReply reply = reply_of(filter, recent_rows(table, current_time().wall_ms), std::nullopt);
  reply.since = {driver_.replica().history_summary(filter.folder).since_ms.value_or(0)};
  return reply;
}

DeletedReply DeletedFiles::page_of(const Filter& filter, const HistoryView& view) const {
  std::optional<HistoryRow> previous;
  if (!view.order.after.empty())
    previous = HistoryTable(driver_.index(), filter.folder).get(view.order.after);
  DeletedReply reply = reply_of(filter, view.versions, previous);
  reply.since = {view.since_ms.value_or(0)};
  reply.absent = members_.names_of(view.absent);
  if (view.more) reply.next = history_position(view.versions.back().record);
  return reply;
}

void DeletedFiles::list(const DeletedRequest& request, ControlAnswer answer) {
  const auto targets =
      paths_.pin_everywhere(request.folder, request.pattern.empty() ? "." : request.pattern,
                            CommandPaths::Takes::pattern);
  if (!targets) return answer(tl::unexpected(targets.error()));
  if (request.since.ms > current_time().wall_ms)
    return answer(fail(Error::Code::invalid, "--since is in the future; give the date too"));
  if (request.after.size() > limits::history_position_bytes)
    return answer(fail(Error::Code::invalid, "\"after\" is not from an earlier reply"));
  const Target& target = targets->front();
  Filter filter{target.folder->id(), target.pattern, request.since.ms, request.directories};
  for (const Target& each : *targets) filter.folders.push_back(each.folder->home.name);
  if (request.recent) return answer(recent(filter));
  const HistoryOrder order{.what = HistoryOrder::What::past,
                           .folder = filter.folder,
                           .path = target.path,
                           .at_ms = std::clamp<std::uint64_t>(filter.since_ms, 1, Hlc::kMaxMs) - 1,
                           .after = request.after};
  const auto run = driver_.replica().start_history(order, current_time());
  if (!run) return answer(tl::unexpected(run.error()));
  clients_.push_back({*run, filter, std::move(answer)});
  driver_.post(Tick{});
}

void DeletedFiles::poll() {
  for (Client& client : std::exchange(clients_, {})) {
    const HistoryView* view = driver_.replica().history_state(client.run);
    if (!view)
      client.answer(
          fail(Error::Code::not_found, "Syncline no longer knows this request; try again"));
    else if (view->over)
      client.answer(page_of(client.filter, *view));
    else
      clients_.push_back(std::move(client));
  }
}

}  // namespace syncline
