#include "node/replica/peers/requests.h"

namespace syncline::core {

Request& Request::operator=(Request&& other) noexcept {
  if (this == &other) return *this;
  if (table_) table_->cancel(id_);
  table_ = std::exchange(other.table_, nullptr);
  id_ = std::exchange(other.id_, 0);
  return *this;
}

Request::~Request() {
  if (table_) table_->cancel(id_);
}

bool Request::is_open() const { return table_ && table_->open_.contains(id_); }

// The ids start at random, because an answer to this node's last run may still arrive.
Requests::Requests(Env& env) : env_(env), last_id_(env.options.random_seed & UINT32_MAX) {}

Request Requests::add(const NodeId& node, std::uint64_t timeout_ms, AnyHandler handler) {
  const std::uint64_t id = ++last_id_;
  const std::uint64_t deadline_ms = timeout_ms == kNever ? kNever : env_.now.mono_ms + timeout_ms;
  open_.emplace(id, Open{node, deadline_ms, std::move(handler)});
  if (deadline_ms != kNever) deadlines_.emplace(deadline_ms, id);
  return {*this, id};
}

// Keeps these IDs apart from those of Wants, which count from 1.
constexpr std::uint64_t kSinglePieceIds = std::uint64_t{1} << 62;

void Requests::ask_for_piece(const NodeId& peer, Want::Item want, std::uint64_t timeout_ms,
                             Handler<Piece> handler) {
  Request request = add(peer, timeout_ms, std::move(handler));
  request.table_ = nullptr;
  want.id = kSinglePieceIds + request.id();
  env_.send(peer, Lane::control, Want{{std::move(want)}});
}

bool Requests::on_piece(const NodeId& peer, std::uint64_t id, const Piece* piece) {
  if (id < kSinglePieceIds) return false;
  Piece answer = piece ? *piece : Piece{};
  answer.id = id - kSinglePieceIds;
  on_answer(peer, std::move(answer));
  return true;
}

Requests::AnyHandler Requests::take(std::uint64_t id) {
  auto open = open_.extract(id);
  deadlines_.erase({open.mapped().deadline_ms, id});
  return std::move(open.mapped().handler);
}

void Requests::cancel(std::uint64_t id) {
  if (open_.contains(id)) take(id);
}

// The request may be gone already, because the handler of another failed request can cancel it.
void Requests::fail_with(std::uint64_t id, const std::unexpected<Error>& error) {
  if (!open_.contains(id)) return;
  std::visit([&](const auto& handler) { handler(error); }, take(id));
}

void Requests::on_link_down(const NodeId& peer) {
  std::vector<std::uint64_t> lost;
  for (const auto& [id, open] : open_) {
    if (open.node == peer) lost.push_back(id);
  }
  for (const std::uint64_t id : lost)
    fail_with(id, fail(Error::Code::io, "the connection was lost"));
}

void Requests::tick() {
  while (next_tick_ms() <= env_.now.mono_ms)
    fail_with(deadlines_.begin()->second, fail(Error::Code::timed_out, "no answer in time"));
}

std::uint64_t Requests::next_tick_ms() const {
  return deadlines_.empty() ? kNever : deadlines_.begin()->first;
}

void Requests::check_invariants(InvariantReport& report) const {
  const InvariantCheck expect(report, "Requests");
  std::size_t timed = 0;
  for (const auto& [id, open] : open_) {
    if (open.deadline_ms == kNever) continue;
    ++timed;
    expect(deadlines_.contains({open.deadline_ms, id}), "each request's deadline is listed");
  }
  expect(deadlines_.size() == timed, "only open requests have deadlines");
}

}  // namespace syncline::core
