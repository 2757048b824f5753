#include "node/daemon/commands/folder/refiller.h"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "node/daemon/commands/runs/verdict.h"
#include "node/home/home_file.h"
#include "protocol/limits.h"
#include "protocol/text/plural.h"

namespace syncline {

constexpr std::size_t kInspectedAtOnce = 64;  // paths
constexpr std::chrono::seconds kFillTimeout{30};

static std::unexpected<Error> stays_paused(const Error& error) {
  return fail(error.code, error.message + "; the folder stays paused: fix that, and refill again");
}

Status Refiller::take(const RefillRequest& request) const {
  const auto folder = folders_.named_or_only(request.name);
  if (!folder) return std::unexpected(folder.error());
  if (request.run != 0 || (*folder)->id() == folder_) return {};
  return fail(Error::Code::busy, "another folder is being refilled; try again later");
}

AsyncReply Refiller::carry_out() {
  reply_.run = id_;
  Status done = pause_folder();
  if (done) done = co_await clean();
  if (!done) co_return std::unexpected(done.error());
  // No error, because the administrator must still learn which files were moved away.
  if (const Status filled = co_await await_files(); !filled)
    add_left(reply_.verdict, {home_.config.name, filled.error().message,
                              "to see what this server is waiting for, run", "syncline status"});
  reply_.done = true;
  conclude(reply_.verdict);
  co_return reply_;
}

bool Refiller::has_source() const {
  return std::ranges::any_of(driver_.replica().peers(), [&](const PeerView& peer) {
    const Report* report = links_.report_of(peer.node);
    return peer.linked && peer.role.is_source() && report &&
           std::ranges::count(report->folders, folder_) > 0;
  });
}

Status Refiller::pause_folder() {
  const auto named = folders_.named_or_only(name_);
  if (!named) return std::unexpected(named.error());
  const LocalFolder& folder = **named;
  folder_ = folder.id();
  if (folder.home.settings.mode == FolderMode::send_only)
    return fail(Error::Code::refused, "this folder is send-only; change its `mode` in config.toml");
  if (!has_source())
    return fail(Error::Code::refused,
                "no fully synced server with this folder is connected; see: syncline status");
  // The application may have replaced the folder by a symlink to any directory.
  if (const Status safe = check_writable_directory(folder.path()); !safe) return safe;
  return folders_.pause({folder.home.name}).transform([](const auto&) {});
}

// Fails unless the folder is closed, and the index is up to date.
Status Refiller::check_closed() const {
  const LocalFolder* folder = folders_.find(folder_);
  if (!folder || folder->home.removing || !folder->runner->closed())
    return fail(Error::Code::refused, "the folder was resumed or removed meanwhile");
  if (!driver_.problem().empty()) return stays_paused({Error::Code::io, driver_.problem()});
  return {};
}

Async<Status> Refiller::clean() {
  co_await work_.until([this] {
    const FolderRunner* runner = folders_.runner(folder_);
    return !runner || !runner->paused() ||
           (runner->closed() && !driver_.replica().is_busy(folder_));
  });
  Status done = check_closed();
  if (!done) co_return done;
  auto tree = SuspectTree::open(folders_.runner(folder_)->options(), fmt::format("refill-{}", id_));
  if (!tree) co_return stays_paused(tree.error());
  spdlog::info("refilling {}; files that differ from the cluster's are moved to {}",
               folders_.name_of(folder_), (*tree)->aside_path());
  done = co_await disown_differences(**tree);
  if (done) done = co_await sweep(**tree);
  if (!done) co_return done;
  const Status marked = std::exchange(*tree, nullptr)->renew_marker(driver_.index());
  if (!marked) co_return stays_paused(marked.error());
  co_return folders_.resume({folders_.name_of(folder_)}).transform([](const auto&) {});
}

Async<Status> Refiller::disown_differences(SuspectTree& tree) {
  for (std::string after;;) {
    const auto page = driver_.index().below(folder_, "", after, kInspectedAtOnce);
    if (page.empty()) co_return {};
    after = page.back().first;
    const auto inspections = co_await on_worker(Priority::bulk, [&] {
      std::vector<SuspectTree::Inspection> found;
      for (const auto& [path, entry] : page)
        if (entry.disk || entry.held != Held::no) found.push_back(tree.inspect(path, entry));
      return found;
    });
    if (const Status closed = check_closed(); !closed) co_return closed;
    for (const SuspectTree::Inspection& inspection : inspections) disown(inspection);
    driver_.post(Tick{});
  }
}

// What lies in an unknown directory leaves the tree with that directory.
void Refiller::disown(const SuspectTree::Inspection& inspection) {
  using State = SuspectTree::Inspection::State;
  const std::string_view parent = parent_path(inspection.path);
  const PathEntry* above = parent.empty() ? nullptr : driver_.index().peek(folder_, parent);
  const bool has_parent = parent.empty() || (above && above->disk);
  if (inspection.state == State::foreign || !has_parent) {
    ++reply_.missing;
    driver_.replica().disown(folder_, inspection.path, {});
  } else if (inspection.state == State::other_attributes) {
    ++reply_.reset;
    driver_.replica().disown(folder_, inspection.path, inspection.found);
  } else if (inspection.found.content.kind == Kind::file) {
    ++reply_.files;
  }
}

// The worker goes by what the index has committed.
Async<Status> Refiller::sweep(SuspectTree& tree) {
  co_await commit();
  for (Kv& kv = driver_.kv();;) {
    co_await work_.until([this] { return !driver_.stalled() || !check_closed(); });
    if (const Status closed = check_closed(); !closed || tree.is_swept()) co_return closed;
    const auto moved =
        co_await on_worker(Priority::bulk, [&] { return tree.sweep(IndexReader(kv)); });
    if (!moved) co_return stays_paused(moved.error());
    for (const std::string& path : *moved)
      if (++reply_.set_aside <= limits::status_held)
        reply_.paths.push_back(driver_.replica().shown(folder_, path));
    if (reply_.set_aside > 0) reply_.directory = tree.aside_path();
  }
}

Async<Status> Refiller::await_files() {
  co_await commit();
  std::uint64_t least_pending = UINT64_MAX;
  for (auto deadline = Clock::now() + kFillTimeout;;) {
    co_await work_.pause(std::chrono::milliseconds(10));
    const FolderRunner* runner = folders_.runner(folder_);
    if (!runner) co_return fail(Error::Code::refused, "the folder was removed meanwhile");
    std::string lack = driver_.replica().folder_stopped(folder_);
    const std::uint64_t pending = driver_.index().counts(folder_).pending;
    if (lack.empty() && !runner->scanning() && pending == 0) co_return {};
    const bool is_due = Clock::now() >= deadline;
    if (pending < least_pending || runner->scanning() ||
        (is_due && !driver_.replica().transfers().empty())) {
      least_pending = std::min(least_pending, pending);
      deadline = Clock::now() + kFillTimeout;
    } else if (is_due) {
      if (lack.empty()) lack = "this server is still missing " + counted(pending, "path");
      co_return fail(Error::Code::timed_out, lack);
    }
  }
}

}  // namespace syncline
