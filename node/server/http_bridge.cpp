#include "node/server/http_bridge.h"

#include <atomic>
#include <mutex>

namespace syncline {

// The part that the node's loop touches. It may outlive the bridge.
struct HttpBridge::Mailbox {
  std::mutex mutex;
  std::atomic<HttpBridge*> bridge{nullptr};  // null after close(); changes under the mutex
  std::atomic<std::size_t> queued{0};

  void deliver(const Ticket& ticket, std::any answer) {
    const std::lock_guard lock(mutex);
    HttpBridge* to = bridge;
    if (!to) return;
    to->loop_.post([to, ticket, answer = std::move(answer)]() mutable {
      to->settle(ticket, std::move(answer));
    });
  }
};

HttpBridge::HttpBridge(Loop& loop, Post to_node, std::size_t max_queued)
    : loop_(loop),
      to_node_(std::move(to_node)),
      max_queued_(max_queued),
      mailbox_(std::make_shared<Mailbox>()),
      alarm_(loop.alarm([this] { expire(Clock::now()); })) {
  mailbox_->bridge = this;
}

void HttpBridge::ask(Question question, std::chrono::milliseconds timeout, Answer then) {
  if (!mailbox_->bridge || mailbox_->queued >= max_queued_) return then({});
  const Ticket ticket{Clock::now() + timeout, ++serial_};
  pending_.emplace(ticket, std::move(then));
  alarm_.set(pending_.begin()->first.first);
  ++mailbox_->queued;
  to_node_([mailbox = mailbox_, question = std::move(question), ticket] {
    --mailbox->queued;
    if (!mailbox->bridge || Clock::now() >= ticket.first) return;  // the client has its answer
    question([mailbox, ticket](std::any answer) { mailbox->deliver(ticket, std::move(answer)); });
  });
}

void HttpBridge::settle(const Ticket& ticket, std::any answer) {
  if (const auto entry = pending_.extract(ticket)) entry.mapped()(std::move(answer));
}

void HttpBridge::expire(Clock::time_point now) {
  while (!pending_.empty() && pending_.begin()->first.first <= now)
    pending_.extract(pending_.begin()).mapped()({});
  if (!pending_.empty()) alarm_.set(pending_.begin()->first.first);
}

void HttpBridge::run_blocking(std::function<void()> work, std::function<void()> then) {
  struct Job {
    uv_work_t request;
    std::function<void()> work, then;
  };
  auto* job = new Job{{}, std::move(work), std::move(then)};
  job->request.data = job;
  uv_queue_work(
      loop_.uv(), &job->request, [](uv_work_t* r) { static_cast<Job*>(r->data)->work(); },
      [](uv_work_t* r, int) { std::unique_ptr<Job>(static_cast<Job*>(r->data))->then(); });
}

void HttpBridge::close() {
  {
    const std::lock_guard lock(mailbox_->mutex);
    mailbox_->bridge = nullptr;
  }
  expire(Clock::time_point::max());
}

}  // namespace syncline
