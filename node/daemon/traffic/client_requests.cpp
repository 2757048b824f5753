#include "node/daemon/traffic/client_requests.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spdlog/spdlog.h>

#include <filesystem>

#include "node/daemon/folders/command_paths.h"
#include "node/daemon/folders/unpublished.h"
#include "node/daemon/monitoring/folder_copies.h"
#include "node/replica/base/entries.h"
#include "node/server/file_open.h"
#include "protocol/limits.h"
#include "protocol/text/native_path.h"
#include "storage/folder/version_files.h"
#include "storage/index/files_with.h"

namespace syncline {

// An HTTP client may have given up while its read is still queued.
constexpr long kMaxPendingWaits = 4 * limits::http_waits;
constexpr std::chrono::milliseconds kWriterRetry{25};
constexpr std::chrono::milliseconds kReasonTimeout{300};  // on top of a client's own timeout
constexpr std::chrono::seconds kTimeoutLogPause{1};       // visitors can cause any number of lines

ClientRequests::ClientRequests(const Home& home, Loop& loop, ReplicaDriver& driver,
                               const Members& members, const Folders& folders, const Links& links,
                               Explainer& explainer)
    : home_(home),
      driver_(driver),
      members_(members),
      folders_(folders),
      links_(links),
      explainer_(explainer),
      wait_alarm_(loop.alarm([this] { expire_waits(); })),
      retry_alarm_(loop.alarm([this] { read_again(); })) {}

bool ClientRequests::need_every_member() const {
  const auto for_all = [](const auto& wait) { return wait.second.goal.who == WaitGoal::Who::all; };
  return !finds_.empty() || std::ranges::any_of(waits_, for_all);
}

// A place without a path is a whole folder, and with the id 0 it is all folders.
Result<ClientRequests::Place> ClientRequests::place_of(const WaitRequest& request) const {
  if (!request.path.empty()) {
    const CommandPaths paths(driver_, folders_, CommandPaths::Aliases::any);
    const auto place = request.typed ? paths.locate(request.folder, request.path)
                                     : paths.locate_literal(request.folder, request.path);
    return place.transform(
        [](const Folders::Location& found) { return Place{found.folder->id(), found.path}; });
  }
  if (request.folder.empty()) return Place{};
  return folders_.named(request.folder).transform([](const LocalFolder* f) {
    return Place{f->id(), ""};
  });
}

void ClientRequests::wait(const WaitRequest& request, ControlAnswer answer) {
  const auto place = place_of(request);
  if (!place) return answer(std::unexpected(place.error()));
  if (tickets_.use_count() > kMaxPendingWaits)
    return answer(fail(Error::Code::busy, "too many waits at once; try again"));
  const auto deadline = Clock::now() + std::chrono::milliseconds(request.timeout_ms);
  WaitGoal goal;
  goal.catches_up = true;
  goal.covers_old_files = true;
  goal.whole_folder = place->second.empty() && !request.path.empty();
  goal.durable = request.durable;
  goal.is_strict = request.strict;
  goal.count = request.nodes.count;
  goal.who = request.nodes.what == WaitFor::What::all        ? WaitGoal::Who::all
             : request.nodes.what == WaitFor::What::majority ? WaitGoal::Who::majority
                                                             : WaitGoal::Who::count;
  Waits waits{{*place, std::move(answer), deadline, goal, tickets_}};
  waits.front().follows_symlinks = with_slashes(request.path).ends_with('/');
  if (place->second.empty()) return on_path_read(*place, std::move(waits), true);
  read_path(*place, std::move(waits));
}

// A wait is for the version on disk now, even if the watcher has not reported it yet. A running
// read may have begun before the write, so later waits share the next one.
void ClientRequests::read_path(const Place& place, Waits waits) {
  if (!driver_.replica().path_table(place.first))
    return on_path_read(place, std::move(waits), true);  // the replica refuses them
  std::erase_if(behind_read_, [](const auto& each) { return each.second.expired(); });
  if (const auto later = behind_read_[place].lock())
    return void(std::ranges::move(waits, std::back_inserter(*later)));
  const auto later = std::make_shared<Waits>();
  behind_read_[place] = later;
  const auto done = [=, this](bool is_indexed) {
    driver_.defer([=, this] {
      behind_read_.erase(place);
      const bool is_stopped = !driver_.replica().folder_stopped(place.first).empty();
      on_path_read(place, waits, is_indexed || is_stopped);
      if (!later->empty()) read_path(place, std::move(*later));
    });
  };
  driver_.replica().read_path(place.first, place.second, done, current_time());
  driver_.post(Tick{});
}

// After an inconclusive read the index has an older version. That must not be confirmed.
void ClientRequests::on_path_read(const Place& place, Waits waits, bool conclusive) {
  for (PendingWait& wait : waits) {
    if (conclusive) {
      wait.goal.declined = members_declining(place.first, members_, links_);
      const auto id =
          driver_.replica().start_wait(place.first, place.second, wait.goal, current_time());
      if (id) {
        waits_[*id] = std::move(wait);
      } else {
        wait.answer(std::unexpected(id.error()));
      }
    } else if (Clock::now() >= wait.deadline) {
      WaitReply reply;
      for (const NodeId& peer : members_.peers()) reply.lacking.push_back(members_.name_of(peer));
      time_out(std::move(wait), std::move(reply));
    } else {
      if (behind_writer_.empty()) retry_alarm_.set(Clock::now() + kWriterRetry);
      behind_writer_[place].push_back(std::move(wait));
    }
  }
  driver_.post(Tick{});
  expire_waits();
}

void ClientRequests::read_again() {
  for (auto& [place, waits] : std::exchange(behind_writer_, {})) read_path(place, std::move(waits));
}

// Does not look at the disk. So a target that leads through another symlink is not found.
Result<ClientRequests::Place> ClientRequests::target_of(const Place& symlink,
                                                        const std::string& target) const {
  const LocalFolder& folder = *folders_.find(symlink.first);
  const std::string path =
      (std::filesystem::path(folder.path()) / parent_path(symlink.second) / target)
          .lexically_normal()
          .generic_string();
  const auto place =
      CommandPaths(driver_, folders_, CommandPaths::Aliases::any).locate_literal("", path);
  if (place) return Place{place->folder->id(), place->path};
  return fail(Error::Code::refused,
              fmt::format("{} is a symlink to {}, which is not synced; to wait only for the "
                          "symlink, leave out the final slash",
                          symlink.second, path));
}

// Returns true if the wait has confirmed a symlink, and goes on with its target or has failed.
bool ClientRequests::follow_symlink(PendingWait& wait, const WaitView& view) {
  constexpr std::size_t kMaxSymlinks = 8;
  if (!wait.follows_symlinks || !view.done || view.is_subtree) return false;
  const PathEntry entry =
      driver_.index().get(wait.place.first, wait.place.second).value_or(PathEntry{});
  if (core::disk_kind(entry) != Kind::symlink || !folders_.find(wait.place.first)) return false;
  Result<Place> target = target_of(wait.place, entry.disk->state.content.target);
  if (++wait.symlinks_followed > kMaxSymlinks)
    target = fail(Error::Code::refused, wait.place.second + ": too many levels of symlinks");
  if (!target) {
    wait.answer(std::unexpected(target.error()));
    return true;
  }
  wait.without_symlinks.insert(view.absent.begin(), view.absent.end());
  wait.without_symlinks.insert(view.lacking.begin(), view.lacking.end());
  wait.place = *target;
  wait.goal.whole_folder = target->second.empty();
  // Deferred, because expire_waits() may be the caller, and is called by these two.
  driver_.defer([this, wait] {
    if (wait.goal.whole_folder) return on_path_read(wait.place, {wait}, true);
    read_path(wait.place, {wait});
  });
  return true;
}

// A member that has the target, but not the symlink, cannot serve the path that was given.
static void discount_members(const std::set<NodeId>& members, WaitView& view) {
  for (const NodeId& member : members)
    if (std::erase(view.have, member) > 0) view.lacking.push_back(member);
}

void ClientRequests::end_wait(std::uint64_t id) {
  const auto wait = waits_.extract(id);
  if (!wait) return;
  WaitView view = driver_.replica().wait_state(id);
  driver_.replica().end_wait(id);
  const std::string& path = wait.mapped().place.second;
  if (view.is_missing)
    return wait.mapped().answer(
        fail(Error::Code::not_found, path + ": this server has no such path"));
  if (!view.refusal.empty()) return wait.mapped().answer(fail(Error::Code::refused, view.refusal));
  if (follow_symlink(wait.mapped(), view)) return;
  discount_members(wait.mapped().without_symlinks, view);
  const LocalFolder* folder = folders_.find(wait.mapped().place.first);
  if (view.done && view.is_subtree && folder && folder->runner) {
    const Status published = check_published(*folder, path, driver_, Promise::wait);
    if (!published) return wait.mapped().answer(std::unexpected(published.error()));
  }
  WaitReply reply{.done = view.done,
                  .have = members_.names_of(view.have),
                  .lacking = members_.names_of(view.lacking),
                  .absent = members_.names_of(view.absent),
                  .never = members_.names_of(view.never)};
  if (view.over) return wait.mapped().answer(std::move(reply));
  if (path.empty() || view.is_subtree) {
    const std::string& unready = driver_.replica().readiness().reason;
    reply.reasons = {unready.empty() ? "files are still being replicated; see: syncline status"
                                     : "this server is not ready: " + unready};
    return wait.mapped().answer(std::move(reply));
  }
  time_out(std::move(wait.mapped()), std::move(reply));
}

bool ClientRequests::may_log() {
  if (Clock::now() < next_log_at_) return false;
  next_log_at_ = Clock::now() + kTimeoutLogPause;
  return true;
}

void ClientRequests::time_out(PendingWait wait, WaitReply reply) {
  const bool is_secret = driver_.replica().is_disposable(wait.place.first);
  const auto done = [this, is_secret, answer = std::move(wait.answer),
                     reply](const ExplainReply& why) mutable {
    reply.reasons = open_reasons(why);
    if (!reply.reasons.empty() && !is_secret && may_log())
      spdlog::warn("{}: a wait has timed out: {}", why.path, fmt::join(reply.reasons, "; "));
    answer(std::move(reply));
  };
  explainer_.explain(wait.place.first, wait.place.second, kReasonTimeout, done);
}

void ClientRequests::expire_waits() {
  const auto now = Clock::now();
  auto next = Clock::time_point::max();
  std::vector<std::uint64_t> over;
  for (const auto& [id, wait] : waits_) {
    if (wait.deadline <= now)
      over.push_back(id);
    else
      next = std::min(next, wait.deadline);
  }
  for (const std::uint64_t id : over) end_wait(id);
  wait_alarm_.set(next);
}

Result<std::unique_ptr<File>> ClientRequests::open(const std::string& name, std::string& path) {
  const auto known = folders_.id_of(name);
  if (!known) return fail(Error::Code::refused, "there is no folder with this name");
  const FolderId id = *known;
  const auto folder = folders_.slots()->get(id);
  if (!folder) return fail(Error::Code::busy, "the folder is not available; see: syncline status");
  const IndexReader index(driver_.kv());
  const FileOpener opener{folder->folder->file_system(),
                          [&index, id](const std::string& p) { return index.get(id, p); }};
  return opener.open(path);
}

// The history may have no copy of contents that a file in the folder has, as after a restore.
static Result<SharedBytes> read_kept_range(Folder& folder, Kv& kv, FolderId id, const Hash128& hash,
                                           std::uint64_t offset, std::size_t size) {
  constexpr std::size_t kFilesTried = 4;
  Result<SharedBytes> kept = folder.versions().read(hash, offset, size);
  if (kept) return kept;
  for (const auto& [path, fingerprint] : files_with(kv, id, hash, kFilesTried)) {
    if (auto piece = folder.read(path, fingerprint, offset, size)) return piece;
  }
  return kept;
}

Result<Bytes> ClientRequests::read_kept(const std::string& name, const Hash128& hash,
                                        std::uint64_t offset, std::size_t size) {
  const auto id = folders_.id_of(name);
  const auto folder = id ? folders_.slots()->get(*id) : nullptr;
  if (!folder) return fail(Error::Code::busy, "the folder is not available; see: syncline status");
  Bytes bytes;
  for (std::size_t at = 0; at < size; at += limits::range_bytes) {
    const auto piece = read_kept_range(*folder->folder, driver_.kv(), *id, hash, offset + at,
                                       std::min(size - at, limits::range_bytes));
    if (!piece) return std::unexpected(piece.error());
    bytes += BytesView(*piece);
  }
  return bytes;
}

void ClientRequests::find(const std::string& name, const std::string& path, FindAnswer answer) {
  const auto folder = folders_.id_of(name);
  if (!folder || driver_.replica().is_disposable(*folder))
    return answer({FoundFile::Where::nowhere});
  const auto id = driver_.replica().start_find(*folder, path, members_.peers(), current_time());
  if (!id) return answer({FoundFile::Where::unavailable});
  finds_[*id].place = {*folder, path};
  finds_[*id].answers.push_back(std::move(answer));
  driver_.post(Tick{});  // carries out the request's effects
}

// Ephemeral members count here: a node that stays ready without them still cannot be sure that a
// file is missing.
bool ClientRequests::is_cut_off(std::size_t silent) const {
  const std::size_t members = members_.peers().size() + 1;
  return driver_.replica().readiness().state == Readiness::State::cut_off ||
         (!home_.config.ready_without_majority && silent * 2 > members);
}

void ClientRequests::end_find(std::uint64_t id) {
  const FindView view = driver_.replica().find_state(id);
  driver_.replica().end_find(id);
  FoundFile found;
  found.minority_silent = !view.silent.empty() && !is_cut_off(view.silent.size()) &&
                          driver_.replica().role().fully_synced;
  if (view.state == FindView::State::here) {
    found.where = FoundFile::Where::here;
  } else if (view.state == FindView::State::nowhere) {
    found.where = FoundFile::Where::nowhere;
  }
  auto waiting = finds_.extract(id);
  if (waiting.empty()) return;
  for (const FindAnswer& answer : waiting.mapped().answers) answer(found);
  // A silent member is in `status`, and would fill the log with every missing file.
  const bool is_unexplained =
      view.silent.empty() || std::ranges::count(view.silent, home_.identity.node) > 0;
  if (found.where != FoundFile::Where::unavailable || !is_unexplained || !may_log()) return;
  const auto& [folder, path] = waiting.mapped().place;
  explainer_.explain(folder, path, kReasonTimeout, [path = path](const ExplainReply& why) {
    spdlog::warn("{}: a fetch on miss has failed: {}", path, fmt::join(open_reasons(why), "; "));
  });
}

}  // namespace syncline
