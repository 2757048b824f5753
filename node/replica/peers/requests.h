#pragma once
#include <functional>
#include <map>
#include <set>
#include <variant>

#include "node/replica/base/env.h"
#include "protocol/control/explain.h"

namespace syncline::core {

// These declarations map each question to the type of its answer, for AnswerTo. They are never
// defined.
ProbeAnswer answer_to(const Probe&);
LookupAnswer answer_to(const Lookup&);
Settled answer_to(const Settle&);
HistoryPage answer_to(const HistoryQuery&);
PositionReply answer_to(const PositionQuery&);
PositionReply answer_to(const ChangesQuery&);
Settled answer_to(const Withdrawal&);
Pong answer_to(const Ping&);
OfferAnswer answer_to(const HistoryOffer&);
RollAnswer answer_to(const RollCall&);
TreeSum answer_to(const TreeQuery&);
template <class Question>
using AnswerTo = decltype(answer_to(std::declval<Question>()));

class Requests;

// The asker's handle of a request. Destroying or replacing it cancels the request, so a handler
// never outlives the object that holds the handle. It must not outlive its Requests.
class Request {
 public:
  Request() = default;
  Request(Request&& other) noexcept { *this = std::move(other); }
  Request& operator=(Request&& other) noexcept;
  ~Request();

  std::uint64_t id() const { return id_; }
  // False from the moment at which the handler is called.
  bool is_open() const;

 private:
  friend class Requests;
  Request(Requests& table, std::uint64_t id) : table_(&table), id_(id) {}

  Requests* table_ = nullptr;
  std::uint64_t id_ = 0;
};

// The questions that this node has asked, and that have no answer yet. This class assigns their
// IDs, matches the answers, and fails a request when it times out or its connection ends. The table
// has no limit of its own, because each caller limits how many handles it keeps.
//
// Downloads of file contents do not use this class, because they need flow control. See Wants.
class Requests {
 public:
  // Gets the answer, Error::timed_out, or Error::io if the connection has ended. Is called at most
  // once. It may ask again, and may destroy any handle.
  template <class Answer>
  using Handler = std::function<void(const Result<Answer>&)>;

  explicit Requests(Env& env);

  // Assigns an ID to `question`, and sends it to a peer whose opening message (Hello) has arrived.
  // Pass kNever as `timeout_ms` if the caller has a deadline of its own.
  template <class Question>
  [[nodiscard]] Request ask(const NodeId& peer, Question question, std::uint64_t timeout_ms,
                            Handler<AnswerTo<Question>> handler) {
    Request request = expect(peer, timeout_ms, std::move(handler));
    question.id = request.id();
    env_.send(peer, Lane::control, std::move(question));
    return request;
  }
  // Like ask(), but sends nothing. Use this for a question that this node answers itself, or that
  // the daemon sends.
  template <class Answer>
  [[nodiscard]] Request expect(const NodeId& node, std::uint64_t timeout_ms,
                               Handler<Answer> handler) {
    return add(node, timeout_ms, std::move(handler));
  }
  // Provides only the timeout, for a question whose answer carries no ID. The caller drops the
  // handle when it sees the answer.
  [[nodiscard]] Request track(const NodeId& peer, std::uint64_t timeout_ms) {
    return expect<std::monostate>(peer, timeout_ms, [](const auto&) {});
  }

  // Asks for one piece of a content outside the flow control, also of a folder that this node does
  // not sync. The bytes are unverified, and empty if the peer cannot send them. There is no handle.
  void ask_for_piece(const NodeId& peer, Want::Item want, std::uint64_t timeout_ms,
                     Handler<Piece> handler);
  // Returns false for the ID of a request of Wants. `piece` is null for Unavailable.
  bool on_piece(const NodeId& peer, std::uint64_t id, const Piece* piece);

  // Ignores an answer unless a request of that type to that node is open.
  template <class Answer>
  void on_answer(const NodeId& node, Answer answer) {
    const auto open = open_.find(answer.id);
    if (open == open_.end() || open->second.node != node) return;
    if (!std::holds_alternative<Handler<Answer>>(open->second.handler)) return;
    const AnyHandler handler = take(answer.id);
    std::get<Handler<Answer>>(handler)(std::move(answer));
  }
  // False once the request is answered, has failed, or was cancelled.
  bool is_open(std::uint64_t id) const { return open_.contains(id); }
  // Call after the peer is removed from Peers.
  void on_link_down(const NodeId& peer);
  void tick();
  std::uint64_t next_tick_ms() const;

  void check_invariants(InvariantReport& report) const;

 private:
  friend class Request;
  using AnyHandler = std::variant<Handler<ProbeAnswer>, Handler<LookupAnswer>, Handler<Settled>,
                                  Handler<HistoryPage>, Handler<PositionReply>, Handler<Pong>,
                                  Handler<OfferAnswer>, Handler<TreeSum>, Handler<RollAnswer>,
                                  Handler<ExplainAnswer>, Handler<Piece>, Handler<std::monostate>>;
  struct Open {
    NodeId node;
    std::uint64_t deadline_ms = kNever;
    AnyHandler handler;
  };

  Request add(const NodeId& node, std::uint64_t timeout_ms, AnyHandler handler);
  AnyHandler take(std::uint64_t id);
  void cancel(std::uint64_t id);
  void fail_with(std::uint64_t id, const std::unexpected<Error>& error);

  Env& env_;
  std::map<std::uint64_t, Open> open_;                           // by id
  std::set<std::pair<std::uint64_t, std::uint64_t>> deadlines_;  // (deadline_ms, id)
  std::uint64_t last_id_;
};

}  // namespace syncline::core
