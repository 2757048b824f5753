#pragma once
#include <any>
#include <chrono>
#include <functional>
#include <map>
#include <memory>

#include "node/loop/loop.h"

namespace syncline {

// Carries work from one HTTP loop to the node's loop or to a disk thread, and the result back.
// Never blocks. Use it on the HTTP loop's thread. Continuations run and are destroyed there.
class HttpBridge {
 public:
  using Post = std::function<void(std::function<void()>)>;
  using Answer = std::function<void(std::any)>;
  using Question = std::function<void(Answer)>;

  // `max_queued` bounds the questions that a stalled node has not looked at yet.
  HttpBridge(Loop& loop, Post to_node, std::size_t max_queued);

  // Runs `question` on the node's loop, and then calls `then` once. Its argument is empty if the
  // node has not answered within `timeout`, if the queue is full, or after close().
  void ask(Question question, std::chrono::milliseconds timeout, Answer then);
  // Runs `work`, which may block, on one of libuv's threads, and then calls `then`. The caller
  // bounds the number of such calls. The loop's destructor waits for them.
  void run_blocking(std::function<void()> work, std::function<void()> then);
  // Gives up on all questions. Those that are still queued will not run.
  void close();

 private:
  using Ticket = std::pair<Clock::time_point, std::uint64_t>;  // the deadline, and a serial number
  struct Mailbox;
  void settle(const Ticket& ticket, std::any answer);
  void expire(Clock::time_point now);

  Loop& loop_;
  const Post to_node_;
  const std::size_t max_queued_;
  const std::shared_ptr<Mailbox> mailbox_;
  Loop::Alarm& alarm_;
  std::map<Ticket, Answer> pending_;
  std::uint64_t serial_ = 0;
};

}  // namespace syncline
