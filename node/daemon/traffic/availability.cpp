#include "node/daemon/traffic/availability.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "protocol/limits.h"
#include "protocol/text/text.h"

namespace syncline {

// A balancer that checks less often would not notice a stop in time anyway.
constexpr std::chrono::seconds kLongestCheckInterval{15};
constexpr std::uint64_t kResumeTimeoutMs = 2'000;

static NodeState state_of(Readiness::State state) {
  switch (state) {
    case Readiness::State::ready:
      return NodeState::ready;
    case Readiness::State::draining:
      return NodeState::draining;
    case Readiness::State::drained:
      return NodeState::drained;
    case Readiness::State::starting:
      return NodeState::starting;
    case Readiness::State::catching_up:
      return NodeState::catching_up;
    case Readiness::State::cut_off:
      return NodeState::cut_off;
    case Readiness::State::paused:
      return NodeState::paused;
    case Readiness::State::stopped:
      break;
  }
  return NodeState::stopped;
}

Availability::Availability(Loop& loop, ReplicaDriver& driver, MemberDriver& members,
                           const Folders& folders, Links& links)
    : driver_(driver),
      members_(members),
      folders_(folders),
      links_(links),
      drains_(loop, [this] { poll(); }),
      resumes_(loop, [this] { poll(); }),
      leaves_(loop, [this] { poll(); }) {}

static std::string retired_folder_text(const std::string& name) {
  return fmt::format(
      "this server syncs a retired folder {1}, and not the cluster's new one of that name; run "
      "`syncline folder remove {0} --force`, and add the folder again",
      shell_word(name), printable(name));
}

static bool asks_about(const ReadyRequest& request, const std::string& folder) {
  return request.folders.empty() || std::ranges::count(request.folders, folder) > 0;
}

// Returns a problem that needs an administrator, or an empty string.
std::string Availability::unhealthy(const ReadyRequest& request) const {
  if (!driver_.problem().empty()) return driver_.problem();
  if (std::string refusal = links_.clone_refusal(); !refusal.empty()) return refusal;
  if (members_.gives_way()) return members_.rivalry();
  for (const auto& f : folders_.all()) {
    if (!f->runner || f->runner->paused() || !asks_about(request, f->home.name)) continue;
    // The server took the name for the old folder, because it had not heard of the new one yet.
    if (const ClusterFolder latest = folders_.latest_generation(f->home.name);
        latest.generation > 0 && latest.id != f->id())
      return retired_folder_text(f->home.name);
    const std::string stopped = driver_.replica().folder_stopped(f->id());
    if (stopped.empty()) continue;
    return (folders_.all().size() == 1 ? "" : f->home.name + ": ") + "stopped: " + stopped;
  }
  return "";
}

// A stop outweighs the other states, because it also decides whether the node is healthy.
Readiness Availability::readiness(const ReadyRequest& request) const {
  Readiness worst = driver_.replica().readiness();
  bool is_first = true;
  for (const std::string& name : request.folders) {
    Readiness own = driver_.replica().readiness_of(folders_.id_of(name).value());
    if (!std::exchange(is_first, false) && !worst.takes_readers() &&
        own.state != Readiness::State::stopped)
      continue;
    worst.state = own.state;
    worst.reason = std::move(own.reason);
  }
  if (worst.takes_readers() && !request.folders.empty() && are_drained(request.folders)) {
    worst.state = Readiness::State::drained;
    worst.reason = "out of service until you run `syncline resume`";
  }
  return worst;
}

// A site stays in service until all its folders are drained, because no other server may be able to
// serve it before.
bool Availability::are_drained(const std::vector<std::string>& folders) const {
  const std::vector<FolderId> drained = driver_.replica().drain_view().drained_folders;
  return std::ranges::all_of(folders, [&](const std::string& name) {
    return std::ranges::count(drained, folders_.id_of(name).value()) > 0;
  });
}

// Returns the names for DrainReply::waiting_folders. A drain does not wait for a paused folder.
std::vector<std::string> Availability::waiting_folders(const DrainView& view) const {
  std::vector<std::string> names;
  if (view.drained_folders.empty()) return names;
  for (const auto& f : folders_.all()) {
    if (!f->home.paused && std::ranges::count(view.drained_folders, f->id()) == 0)
      names.push_back(f->home.name);
  }
  return names;
}

// True if the cluster has had a folder of this name, and every member has removed it. A member that
// has not reported yet may still sync it, so this node then goes by its own removal.
bool Availability::is_retired(const std::string& folder) const {
  if (folder.empty() || folders_.id_of(folder)) return false;
  const FolderId id = folders_.latest_generation(folder).id;
  return folders_.has_record(id) && std::ranges::all_of(members_.peers(), [&](const NodeId& peer) {
           const Report* report = links_.report_of(peer);
           return report ? std::ranges::count(report->folders, id) == 0
                         : driver_.replica().has_had_folder(id);
         });
}

Result<ControlReply> Availability::ready(const ReadyRequest& asked) const {
  // A load balancer may go on naming a retired folder, which must not fail the site everywhere.
  ReadyRequest request = asked;
  std::erase_if(request.folders, [this](const std::string& name) { return is_retired(name); });
  if (request.folders.empty()) request = asked;
  for (const std::string& name : request.folders) {
    if (name.empty()) return fail(Error::Code::not_found, "the name of a folder is missing");
    if (const auto folder = folders_.named(name); !folder) return std::unexpected(folder.error());
  }
  return judge(request);
}

ReadyReply Availability::judge(const ReadyRequest& request) const {
  const Readiness r = readiness(request);
  ReadyReply reply;
  reply.unhealthy = unhealthy(request);
  if (reply.unhealthy.empty() && r.state == Readiness::State::stopped) reply.unhealthy = r.reason;
  reply.healthy = reply.unhealthy.empty();
  reply.ready = reply.healthy && r.takes_readers();
  reply.state = reply.healthy ? state_of(r.state) : NodeState::stopped;
  reply.reason = reply.healthy ? r.reason : reply.unhealthy;
  reply.missing = r.missing;
  for (const FolderLag& f : r.folders) {
    if (std::string name = folders_.name_of(f.folder); asks_about(request, name))
      reply.folders.push_back({std::move(name), f.changes, f.behind_ms / 1000});
  }
  return reply;
}

bool Availability::has_balancer() const {
  return Clock::now() < balancer_seen_at_.load() + kLongestCheckInterval;
}

void Availability::drain(const DrainRequest& request, ControlAnswer answer) {
  if (const Status s = driver_.replica().drain(current_time()); !s)
    return answer(std::unexpected(s.error()));
  drains_.add(std::move(answer), request.timeout_ms);
  driver_.post(Tick{});
}

void Availability::resume(const ResumeRequest& request, ControlAnswer answer) {
  if (request.not_a_clone) links_.end_clone_refusal();
  driver_.replica().resume(current_time());
  resumes_.add(std::move(answer), kResumeTimeoutMs);
  driver_.post(Tick{});
}

void Availability::leave(const LeaveRequest& request, ControlAnswer answer) {
  if (members_.is_gone())
    return answer(fail(Error::Code::refused,
                       "this server is no longer in the cluster; run the command on another one"));
  if (const Status s = driver_.replica().drain(current_time(), true); !s)
    return answer(std::unexpected(s.error()));
  leave_promise_ = request.abandons_changes ? Promise::leave : Promise::hand_over;
  leaves_.add(std::move(answer), request.timeout_ms);
  driver_.post(Tick{});
}

void Availability::bootstrap(ControlAnswer answer) {
  members_.handle(Bootstrap{});
  resumes_.add(std::move(answer), kResumeTimeoutMs);
}

// A file that was open during the flush may have been closed since. Its version begins a new round.
bool Availability::is_drained() const {
  const DrainView view = driver_.replica().drain_view();
  const auto is_reading = [this](const auto& f) { return folders_.is_reading(*f); };
  return view.phase == DrainView::Phase::drained && !view.keeps_history &&
         !(view.for_good && std::ranges::any_of(folders_.all(), is_reading));
}

Status Availability::check_promise(Promise promise) const {
  return check_published(folders_, driver_, promise).transform_error([](Error error) {
    error.message +=
        "; fix, move or ignore them (see `syncline status`) and try again; this server is out of "
        "service until you run `syncline resume`";
    return error;
  });
}

Result<ControlReply> Availability::drain_reply(bool done, bool gone) const {
  const DrainView view = driver_.replica().drain_view();
  using Phase = DrainView::Phase;
  if (view.phase == Phase::off && !gone)
    return fail(Error::Code::refused, "cancelled by `syncline resume`");
  const NodeState state =
      view.phase == Phase::replicating ? NodeState::draining : NodeState::drained;
  std::vector<std::string> left_out = unpublished_in(folders_, driver_, Promise::hand_over);
  left_out.resize(std::min<std::size_t>(left_out.size(), limits::status_held));
  return DrainReply{.done = done,
                    .state = gone ? NodeState::stopped : state,
                    .have = members_.names_of(view.have),
                    .lacking = members_.names_of(view.lacking),
                    .absent = members_.names_of(view.absent),
                    .left_out = std::move(left_out),
                    .waiting_folders = waiting_folders(view)};
}

// A drain needs one member with all folders. Returns what the linked members lack, or "" if such a
// member may exist.
std::string Availability::missing_folders() const {
  constexpr std::size_t kMaxNamed = 8;
  const DrainView view = driver_.replica().drain_view();
  if (!view.have.empty()) return "";
  std::vector<std::string> lacks;
  for (const NodeId& peer : members_.peers()) {
    const Report* report = links_.report_of(peer);
    if (!report && std::ranges::count(view.absent, peer) > 0) continue;
    if (!report) return "";
    const auto missing = std::ranges::find_if(folders_.all(), [&](const auto& f) {
      return !f->home.paused && !f->home.removing && !std::ranges::count(report->folders, f->id());
    });
    if (missing == folders_.all().end()) return "";
    lacks.push_back(members_.name_of(peer) + " does not sync the folder " + (*missing)->home.name);
  }
  if (const std::size_t count = lacks.size(); count > kMaxNamed) {
    lacks.resize(kMaxNamed);
    lacks.push_back(fmt::format("and {} more", count - kMaxNamed));
  }
  return fmt::format("{}", fmt::join(lacks, ", "));
}

void Availability::refuse_drain(const std::string& why) {
  if (driver_.replica().drain_view().phase == DrainView::Phase::replicating)
    driver_.replica().resume(current_time());
  driver_.post(Tick{});
  const auto refusal = [&]() -> Result<ControlReply> {
    return fail(
        Error::Code::refused,
        "no other server can take over: " + why +
            "; run `syncline folder add` on that server, or `syncline folder pause NAME` on "
            "this one to continue without that folder");
  };
  drains_.answer(true, refusal);
  leaves_.answer(true, refusal);
}

// A leaving node drains first, then publishes its departure, then waits for a peer to receive it.
void Availability::poll() {
  resumes_.answer(driver_.replica().readiness().takes_readers(), [this] { return ready(); });
  members_.handle(Tick{});
  const bool left = members_.is_departure_known(), gone = members_.is_gone();
  if (drains_.empty() && leaves_.empty()) return;
  if (const std::string why = missing_folders(); !why.empty() && !gone) return refuse_drain(why);
  const bool resumed = driver_.replica().drain_view().phase == DrainView::Phase::off;
  const bool drained = is_drained();
  const bool may_leave = drained && !gone && !leaves_.empty() && !has_open_files(folders_, driver_);
  const bool must_stay = may_leave && !check_promise(leave_promise_);
  if (may_leave && !must_stay) members_.handle(Leave{});
  const auto reply = [&](Promise promise, bool done, bool is_gone) {
    const Status kept = drained && !gone ? check_promise(promise) : Status();
    return kept.and_then([&] { return drain_reply(done, is_gone); });
  };
  drains_.answer(drained || resumed, [&] { return reply(Promise::drain, drained, false); });
  leaves_.answer(left || must_stay || (resumed && !gone),
                 [&] { return reply(leave_promise_, left, gone); });
}

}  // namespace syncline
