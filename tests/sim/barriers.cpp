#include "tests/sim/barriers.h"

#include <fmt/format.h>

#include <algorithm>

namespace syncline::sim {

void BarrierChecker::on_link_changed(std::size_t node, std::size_t peer) {
  link_changed_us_[std::minmax(node, peer)] = world_.queue.now_us();
}

void BarrierChecker::perform(const Step& step) {
  if (!nodes_[step.node]->linkable()) return;
  if (step.verb == Verb::request)
    return ask(step, {++last_client_, static_cast<Visit::Kind>(std::abs(step.number) % 3)});
  Upload& upload = uploads_.try_emplace(step.path, Upload{++last_client_}).first->second;
  if (upload.waits_on) {
    const Node& node = *nodes_[upload.waits_on->first];
    if (node.running() && node.starts() == upload.waits_on->second) return;
  }
  if (upload.is_given_up) return;
  upload.waits_on = {step.node, nodes_[step.node]->starts()};
  ask(step, {upload.client, Visit::Kind::upload});
}

void BarrierChecker::ask(const Step& step, const Visit& visit) {
  Node& node = *nodes_[step.node];
  Request request{step, visit, node.starts(), world_.queue.now_us(),
                  world_.history.writes().size()};
  for (const PeerView& peer : node.replica().peers()) {
    for (const auto& other : nodes_) {
      if (peer.linked && peer.node == node_id(other->number()))
        request.peers.push_back(other->number());
    }
  }
  requests_[{step.node, node.replica().start_barrier(visit, node.now())}] = std::move(request);
  node.feed(Tick{});
}

void BarrierChecker::on(std::size_t number, const BarrierOver& over) {
  using Result = BarrierResult::Outcome;
  const Request request = std::move(requests_.extract({number, over.barrier}).mapped());
  const Result result = over.result.outcome;
  const std::uint64_t patience_ms =
      request.visit.may_wait_long ? limits::barrier_long_ms : limits::barrier_short_ms;
  if (world_.queue.now_us() > request.started_us + (patience_ms + 5) * 1000)
    world_.violation("barrier", fmt::format("n{} has answered too late", number));
  if (result == Result::refused && request.visit.kind == Visit::Kind::read)
    world_.violation("barrier", fmt::format("n{} has refused a reader", number));
  if (result == Result::current) check_view(request);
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

// The promise covers the last write of a path before the request. Where several nodes write a path,
// any of them may win, so only paths with one writer are checked.
bool BarrierChecker::is_promised(const Request& request, const Write& write) const {
  const Node& writer = *nodes_[write.node];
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
    if (!is_below(other.path, write.path) && !is_below(write.path, other.path)) return false;
    if (other.node != write.node || other.forgiven || other.by_crash) return true;
    if (other.path != write.path) return false;
    if (other.id > write.id && other.id < request.writes) return true;
    return request.visit.kind != Visit::Kind::upload &&
           (is_large(other.before) || is_large(other.after));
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
    ++world_.stats.seen_after_barriers;
    if (!shows(node, write))
      world_.violation("barrier", fmt::format("a request on {} does not see what n{} did to {}",
                                              node.name(), write.node, write.path));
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
