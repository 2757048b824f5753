#include "node/daemon/commands/folder/refiller.h"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include "node/home/home_file.h"
#include "protocol/limits.h"
#include "protocol/text/plural.h"

namespace syncline {

constexpr std::size_t kInspectedAtOnce = 64;  // paths
constexpr std::chrono::seconds kFillTimeout{30};

void Refiller::refill(const RefillRequest& request, ControlAnswer answer) {
  const auto folder = folders_.named_or_only(request.name);
  if (!folder) return answer(std::unexpected(folder.error()));
  if (request.run != 0 && request.run != run_.reply.run)
    return answer(fail(Error::Code::not_found,
                       "Syncline no longer knows this request; run the command again"));
  if (request.run == 0 && run_.phase == Phase::over) {
    if (const Status started = start(**folder); !started)
      return answer(std::unexpected(started.error()));
  }
  if (run_.folder != (*folder)->id())
    return answer(fail(Error::Code::busy, "another folder is being refilled; try again later"));
  clients_.add(std::move(answer), request.timeout_ms);
}

bool Refiller::has_source(FolderId folder) const {
  return std::ranges::any_of(driver_.replica().peers(), [&](const PeerView& peer) {
    const Report* report = links_.report_of(peer.node);
    return peer.linked && peer.role.is_source() && report &&
           std::ranges::count(report->folders, folder) > 0;
  });
}

Status Refiller::start(const LocalFolder& folder) {
  if (folder.home.settings.mode == FolderMode::send_only)
    return fail(Error::Code::refused, "this folder is send-only; change its `mode` in config.toml");
  if (!has_source(folder.id()))
    return fail(Error::Code::refused,
                "no fully synced server with this folder is connected; see: syncline status");
  // The application may have replaced the folder by a symlink to any directory.
  if (const Status safe = check_writable_directory(folder.path()); !safe) return safe;
  if (const auto paused = folders_.pause({folder.home.name}); !paused)
    return std::unexpected(paused.error());
  const std::uint64_t id = std::max(run_.reply.run + 1, current_time().wall_ms);
  run_ = {.phase = Phase::closing, .folder = folder.id(), .reply = {.run = id}};
  return {};
}

void Refiller::poll() {
  const FolderRunner* runner = run_.phase == Phase::over ? nullptr : folders_.runner(run_.folder);
  if (run_.phase == Phase::closing) {
    const bool is_closing =
        runner && runner->paused() && (!runner->closed() || driver_.replica().is_busy(run_.folder));
    if (!is_closing) open_tree();
  } else if (run_.phase == Phase::filling) {
    check_filling();
  }
  const auto reply = [this] {
    return run_.result.transform([&] { return ControlReply(run_.reply); });
  };
  clients_.answer(run_.phase == Phase::over, reply, run_.deadline);
}

// Ends the run unless the folder is closed, and the index is up to date.
bool Refiller::may_clean() {
  const LocalFolder* folder = folders_.find(run_.folder);
  if (!folder || folder->home.removing || !folder->runner->closed())
    end(fail(Error::Code::refused, "the folder was resumed or removed meanwhile"));
  else if (!driver_.problem().empty())
    stay_paused({Error::Code::io, driver_.problem()});
  return run_.phase != Phase::over;
}

void Refiller::open_tree() {
  if (!may_clean()) return;
  const auto tree = SuspectTree::open(folders_.runner(run_.folder)->options(),
                                      fmt::format("refill-{}", run_.reply.run));
  if (!tree) return stay_paused(tree.error());
  run_.tree = *tree;
  spdlog::info("refilling {}; files that differ from the cluster's are moved to {}",
               folders_.name_of(run_.folder), run_.tree->aside_path());
  run_.phase = Phase::cleaning;
  inspect("");
}

void Refiller::inspect(const std::string& after) {
  auto page = driver_.index().below(run_.folder, "", after, kInspectedAtOnce);
  if (page.empty()) {
    driver_.post(Tick{});  // commits
    return driver_.defer([this] { sweep(); });
  }
  const std::string last = page.back().first;
  const auto read = [tree = run_.tree, page = std::move(page)] {
    std::vector<SuspectTree::Inspection> inspections;
    for (const auto& [path, entry] : page)
      if (entry.disk || entry.held != Held::no) inspections.push_back(tree->inspect(path, entry));
    return inspections;
  };
  scheduler_.run("", Priority::bulk, read, [this, last](const auto& inspections) {
    if (!may_clean()) return;
    for (const SuspectTree::Inspection& inspection : inspections) take(inspection);
    driver_.post(Tick{});
    inspect(last);
  });
}

// What lies in an unknown directory leaves the tree with that directory.
void Refiller::take(const SuspectTree::Inspection& inspection) {
  using State = SuspectTree::Inspection::State;
  const std::string_view parent = parent_path(inspection.path);
  const PathEntry* above = parent.empty() ? nullptr : driver_.index().peek(run_.folder, parent);
  const bool has_parent = parent.empty() || (above && above->disk);
  if (inspection.state == State::foreign || !has_parent) {
    ++run_.reply.missing;
    driver_.replica().disown(run_.folder, inspection.path, {});
  } else if (inspection.state == State::other_attributes) {
    ++run_.reply.reset;
    driver_.replica().disown(run_.folder, inspection.path, inspection.found);
  } else if (inspection.found.content.kind == Kind::file) {
    ++run_.reply.files;
  }
}

void Refiller::sweep() {
  if (!may_clean()) return;
  if (driver_.stalled()) return scheduler_.next_turn([this] { sweep(); });  // the disk is slow
  if (run_.tree->is_swept()) return resume();
  const auto move = [tree = run_.tree, &kv = driver_.kv()] { return tree->sweep(IndexReader(kv)); };
  scheduler_.run("", Priority::bulk, move, [this](const auto& moved) {
    if (!moved) return stay_paused(moved.error());
    RefillReply& reply = run_.reply;
    for (const std::string& path : *moved)
      if (++reply.set_aside <= limits::status_held)
        reply.paths.push_back(driver_.replica().shown(run_.folder, path));
    if (reply.set_aside > 0) reply.directory = run_.tree->aside_path();
    sweep();
  });
}

void Refiller::resume() {
  const Status marked = std::exchange(run_.tree, nullptr)->renew_marker(driver_.index());
  if (!marked) return stay_paused(marked.error());
  if (const auto resumed = folders_.resume({folders_.name_of(run_.folder)}); !resumed)
    return end(std::unexpected(resumed.error()));
  run_.phase = Phase::filling;
  run_.deadline = Clock::now() + kFillTimeout;
  driver_.post(Tick{});
}

void Refiller::check_filling() {
  const FolderRunner* runner = folders_.runner(run_.folder);
  if (!runner) return end(fail(Error::Code::refused, "the folder was removed meanwhile"));
  const std::string stopped = driver_.replica().folder_stopped(run_.folder);
  const std::uint64_t pending = driver_.index().counts(run_.folder).pending;
  if (stopped.empty() && !runner->scanning() && pending == 0) return end({});
  const bool is_due = Clock::now() >= run_.deadline;
  if (pending < run_.least_pending || runner->scanning() ||
      (is_due && !driver_.replica().transfers().empty())) {
    run_.least_pending = std::min(run_.least_pending, pending);
    run_.deadline = Clock::now() + kFillTimeout;
  } else if (is_due) {
    const std::string lack =
        fmt::format("this server is still missing {}", counted(pending, "path"));
    end(fail(Error::Code::timed_out,
             (stopped.empty() ? lack : stopped) + "; see: syncline status"));
  }
}

void Refiller::stay_paused(const Error& error) {
  end(fail(error.code, error.message + "; the folder stays paused: fix that, and refill again"));
}

void Refiller::end(Status result) {
  run_.phase = Phase::over;
  run_.tree.reset();
  run_.deadline = Clock::time_point::max();
  run_.reply.done = result.has_value();
  run_.result = std::move(result);
}

}  // namespace syncline
