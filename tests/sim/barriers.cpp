#include "tests/sim/barriers.h"

#include <fmt/format.h>

#include <algorithm>

namespace syncline::sim {

// How long after its start a request may write: see "What no barrier covers" in barrier.md.
constexpr std::uint64_t kLongestRequestUs = 30'000'000, kLongestDuringDrainUs = 1'900'000;
constexpr std::uint64_t kLargeFilesOfPostUs = 59'000'000;  // they are awaited for a minute
constexpr std::uint64_t kLongestStayingPauseUs = 200'000'000;

void BarrierChecker::on_link_changed(std::size_t node, std::size_t peer) {
  link_changed_us_[std::minmax(node, peer)] = world_.queue.now_us();
}

void BarrierChecker::perform(const Step& step) {
  if (!nodes_[step.node]->linkable()) return;
  if (step.verb == Verb::job) return start_job(step);
  const auto number = static_cast<std::uint64_t>(std::abs(step.number));
  if (step.verb == Verb::request)
    return ask(step, {number / 10, static_cast<Visit::Kind>(number % 10 % 3)});
  Upload& upload = uploads_.try_emplace(step.path, Upload{++last_client_}).first->second;
  if (upload.waits_on) {
    const Node& node = *nodes_[upload.waits_on->first];
    if (node.running() && node.starts() == upload.waits_on->second) return;
  }
  if (upload.is_given_up) return;
  upload.waits_on = {step.node, nodes_[step.node]->starts()};
  ask(step, {upload.client, Visit::Kind::upload});
}

BarrierChecker::Request BarrierChecker::begin(const Step& step, const Visit& visit) const {
  Node& node = *nodes_[step.node];
  Request request{step, visit, node.starts(), world_.queue.now_us(),
                  world_.history.writes().size()};
  for (const PeerView& peer : node.replica().peers()) {
    for (const auto& other : nodes_) {
      if (peer.linked && peer.node == node_id(other->number()))
        request.peers.push_back(other->number());
    }
  }
  return request;
}

bool BarrierChecker::has_drained(std::size_t node) const {
  return std::ranges::any_of(world_.schedule.steps, [&](const Step& step) {
    return step.verb == Verb::drain && step.node == node &&
           step.at_ms * 1000 <= world_.queue.now_us();
  });
}

// A client's first request asks the others, and so does its first one after a link has begun.
bool BarrierChecker::is_staying(const Request& request) const {
  const std::size_t node = request.step.node;
  const auto passed = passed_.find(request.visit.client);
  if (passed == passed_.end() || used_nodes_.at(request.visit.client).size() > 1) return false;
  const Request& last = passed->second.back();
  if (last.starts != request.starts || has_drained(node)) return false;
  if (request.started_us > last.started_us + kLongestStayingPauseUs) return false;
  return std::ranges::all_of(request.peers, [&](std::size_t peer) {
    return std::ranges::count(last.peers, peer) > 0 &&
           link_changed_us_.at(std::minmax(node, peer)) < last.started_us;
  });
}

void BarrierChecker::start_job(const Step& step) {
  Node& node = *nodes_[step.node];
  const std::string path = step.path == "." ? "" : step.path;
  const auto id = node.replica().start_wait(1, path, {.catches_up = true}, node.now());
  if (id) jobs_[{step.node, *id}] = begin(step, {});
  node.feed(Tick{});
}

void BarrierChecker::on(std::size_t number, const WaitOver& over) {
  Node& node = *nodes_[number];
  const auto job = jobs_.extract({number, over.wait});
  if (!job || !node.running() || node.starts() != job.mapped().starts) return;
  const WaitView view = node.replica().wait_state(over.wait);
  node.replica().end_wait(over.wait);
  std::erase_if(job.mapped().peers, [&](std::size_t peer) {
    return std::ranges::count(view.absent, node_id(peer)) > 0;
  });
  if (view.done || view.is_missing) check_view(job.mapped());
}

void BarrierChecker::ask(const Step& step, const Visit& visit) {
  Node& node = *nodes_[step.node];
  Request request = begin(step, visit);
  used_nodes_[visit.client].insert(step.node);
  request.is_staying = is_staying(request);
  requests_[{step.node, node.replica().start_barrier(visit, node.now())}] = std::move(request);
  node.feed(Tick{});
}

void BarrierChecker::on(std::size_t number, const BarrierOver& over) {
  using Result = BarrierResult::Outcome;
  const Request request = std::move(requests_.extract({number, over.barrier}).mapped());
  const Result result = over.result.outcome;
  const std::uint64_t timeout_ms =
      request.visit.may_wait_long ? to_ms(limits::barrier_long) : to_ms(limits::barrier_short);
  if (world_.queue.now_us() > request.started_us + (timeout_ms + 5) * 1000)
    world_.violation("barrier", fmt::format("n{} has answered too late", number));
  if (result == Result::refused && request.visit.kind == Visit::Kind::read)
    world_.violation("barrier", fmt::format("n{} has refused a reader", number));
  world_.stats.staying_requests += request.is_staying;
  if (request.is_staying &&
      (result != Result::current || world_.queue.now_us() != request.started_us))
    world_.violation("staying visitor",
                     fmt::format("n{} has held client {} up", number, request.visit.client));
  if (result == Result::current) {
    check_view(request);
    passed_[request.visit.client].emplace_back(request).passed_us = world_.queue.now_us();
  }
  world_.queue.after(0, [this, request, result] {
    const Node& node = *nodes_[request.step.node];
    if (!node.running() || node.starts() != request.starts || uploads_ended_) return;
    if (result == Result::ask_again)
      return ask(request.step, {request.visit.client, request.visit.kind, true});
    if (request.step.verb != Verb::chunk) return;
    uploads_.at(request.step.path).waits_on.reset();
    if (result == Result::refused)
      ++world_.stats.refused_chunks;
    else
      append(request);
  });
}

// Returns the highest kind among the client's requests that may have made the write, or nullopt.
std::optional<Visit::Kind> BarrierChecker::kind_of_author(const Request& request,
                                                          const Write& write) const {
  if (request.step.verb == Verb::job) {
    const bool is_awaited =
        request.step.path == "." || is_at_or_below(write.path, request.step.path);
    return is_awaited ? std::optional(Visit::Kind::upload) : std::nullopt;
  }
  const auto passed = passed_.find(request.visit.client);
  if (passed == passed_.end()) return std::nullopt;
  const std::uint64_t longest_us =
      has_drained(write.node) ? kLongestDuringDrainUs : kLongestRequestUs;
  std::optional<Visit::Kind> highest;
  for (const Request& earlier : passed->second) {
    if (earlier.step.node != write.node || earlier.starts != nodes_[write.node]->starts()) continue;
    if (write.at_us < earlier.passed_us || write.at_us > earlier.started_us + longest_us) continue;
    const bool is_old_post = earlier.visit.kind == Visit::Kind::write &&
                             world_.queue.now_us() > earlier.started_us + kLargeFilesOfPostUs;
    highest =
        std::max(highest, std::optional(is_old_post ? Visit::Kind::read : earlier.visit.kind));
  }
  return highest;
}

// The promise covers the last write of a path before the request. Where several nodes write a path,
// any of them may win, so only paths with one writer are checked.
bool BarrierChecker::is_promised(const Request& request, const Write& write) const {
  const Node& writer = *nodes_[write.node];
  const std::optional<Visit::Kind> author = kind_of_author(request, write);
  if (!author) return false;
  if (std::ranges::count(request.peers, write.node) == 0 || !writer.running() || writer.paused() ||
      writer.has_lost_events() || write.unwatched || write.only_attributes ||
      write.at_us <= link_changed_us_.at(std::minmax(write.node, request.step.node)))
    return false;
  // A file that is open again cannot be read.
  const auto opens_it = [&](const Step& step) {
    return step.verb == Verb::hold && step.node == write.node && step.path == write.path &&
           step.at_ms * 1000 >= write.at_us && step.at_ms * 1000 <= world_.queue.now_us();
  };
  if (write.unfinished || writer.is_being_written(write.path) ||
      std::ranges::any_of(world_.schedule.steps, opens_it))
    return false;
  const auto is_large = [this](const std::optional<State>& state) {
    return state && state->type == FileType::file &&
           world_.history.bytes(state->content).size() > limits::inline_content_bytes;
  };
  return std::ranges::none_of(world_.history.writes(), [&](const Write& other) {
    if (!is_at_or_below(other.path, write.path) && !is_at_or_below(write.path, other.path))
      return false;
    if (other.node != write.node || other.forgiven || other.by_crash) return true;
    if (other.path != write.path) return false;
    if (other.id > write.id && other.id < request.writes) return true;
    return author == Visit::Kind::read && (is_large(other.before) || is_large(other.after));
  });
}

// Returns whether the node shows the write, or a later one of its path.
bool BarrierChecker::shows(Node& node, const Write& write) const {
  const auto shown = node.shown(write.path);
  const auto& writes = world_.history.writes();
  return std::ranges::any_of(writes, [&](const Write& other) {
    if (other.id < write.id || other.path != write.path) return false;
    if (!shown || !other.after) return !shown && !other.after;
    return shown->state.type == other.after->type && shown->state.content == other.after->content &&
           shown->state.target == other.after->target;
  });
}

void BarrierChecker::check_view(const Request& request) {
  Node& node = *nodes_[request.step.node];
  for (std::size_t i = 0; i < request.writes; ++i) {
    const Write& write = world_.history.writes()[i];
    if (write.node == node.number() || !is_promised(request, write)) continue;
    const bool is_job = request.step.verb == Verb::job;
    ++(is_job ? world_.stats.seen_by_jobs : world_.stats.seen_after_barriers);
    if (!shows(node, write))
      world_.violation(is_job ? "job" : "barrier",
                       fmt::format("a request on {} does not see what n{} did to {}", node.name(),
                                   write.node, write.path));
  }
}

// Nodes know of an upload only in memory. The promise needs all but its own node to have kept that.
bool BarrierChecker::is_remembered(const Upload& upload) const {
  return std::ranges::all_of(nodes_, [&](const auto& node) {
    return node->number() == upload.node ||
           (node->running() && node->starts() == upload.starts[node->number()]);
  });
}

void BarrierChecker::append(const Request& request) {
  Node& node = *nodes_[request.step.node];
  Step step = request.step;
  Upload& upload = uploads_.at(step.path);
  const auto before = node.shown(step.path);
  if (upload.content && (!before || before->state.content != *upload.content)) {
    upload.is_given_up = true;
    if (!is_remembered(upload)) return;
    return world_.violation("no short file",
                            fmt::format("{} appends to {} without the chunk of n{}", node.name(),
                                        step.path, upload.node));
  }
  step.verb = upload.content ? Verb::append : Verb::write;
  node.run_application(step);
  ++world_.stats.chunks;
  upload.content = node.shown(step.path).value().state.content;
  upload.node = node.number();
  upload.starts.clear();
  for (const auto& each : nodes_) upload.starts.push_back(each->starts());
}

}  // namespace syncline::sim
