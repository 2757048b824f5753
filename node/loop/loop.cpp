#include "node/loop/loop.h"

#include <algorithm>

#include "node/loop/service_manager.h"

namespace syncline {

Loop::Loop() {
  uv_loop_init(&loop_);
  wake_.data = this;
  uv_async_init(&loop_, &wake_, [](uv_async_t* h) { static_cast<Loop*>(h->data)->run_posted(); });
}

Loop::~Loop() {
  if (!signals_.empty()) on_service_stop(nullptr);
  uv_walk(
      &loop_,
      [](uv_handle_t* h, void*) {
        if (uv_is_closing(h) == 0) uv_close(h, nullptr);
      },
      nullptr);
  uv_run(&loop_, UV_RUN_DEFAULT);
  uv_loop_close(&loop_);
}

void Loop::post(std::function<void()> fn) {
  {
    const std::lock_guard lock(mutex_);
    posted_.push_back(std::move(fn));
  }
  uv_async_send(&wake_);
}

void Loop::post_urgent(std::function<void()> fn) {
  {
    const std::lock_guard lock(mutex_);
    urgent_.push_back(std::move(fn));
  }
  uv_async_send(&wake_);
}

// Each result of a worker makes work for the turn that follows, so thousands take several turns.
void Loop::run_posted() {
  constexpr std::ptrdiff_t kPostedPerTurn = 256;
  std::vector<std::function<void()>> now;
  {
    const std::lock_guard lock(mutex_);
    const auto end = posted_.begin() + std::min(std::ssize(posted_), kPostedPerTurn);
    now.swap(urgent_);
    now.insert(now.end(), std::make_move_iterator(posted_.begin()), std::make_move_iterator(end));
    posted_.erase(posted_.begin(), end);
    if (!posted_.empty()) uv_async_send(&wake_);
  }
  for (auto& fn : now) fn();
}

void Loop::watch(int fd, std::function<void()> fn) {
  auto& p = *polls_.emplace_back(std::make_unique<Holder<uv_poll_t>>());
  p.fn = std::move(fn);
  p.handle.data = &p;
  p.fd = fd;
  uv_poll_init_socket(&loop_, &p.handle, fd);
  set_watching(fd, true);
}

std::vector<std::unique_ptr<Loop::Holder<uv_poll_t>>>::iterator Loop::poll_of(int fd) {
  return std::find_if(polls_.begin(), polls_.end(), [&](const auto& p) { return p->fd == fd; });
}

void Loop::set_watching(int fd, bool on) {
  const auto it = poll_of(fd);
  if (it == polls_.end()) return;
  if (!on)
    uv_poll_stop(&(*it)->handle);
  else
    uv_poll_start(&(*it)->handle, UV_READABLE,
                  [](uv_poll_t* h, int, int) { static_cast<Holder<uv_poll_t>*>(h->data)->fn(); });
}

void Loop::unwatch(int fd) {
  const auto it = poll_of(fd);
  if (it == polls_.end()) return;
  Holder<uv_poll_t>* holder = it->release();  // libuv needs it until it says that it is closed
  polls_.erase(it);
  uv_poll_stop(&holder->handle);
  uv_close(reinterpret_cast<uv_handle_t*>(&holder->handle),
           [](uv_handle_t* h) { delete static_cast<Holder<uv_poll_t>*>(h->data); });
}

void Loop::before_wait(std::function<void()> fn) {
  auto& p = *prepares_.emplace_back(std::make_unique<Holder<uv_prepare_t>>());
  p.fn = std::move(fn);
  p.handle.data = &p;
  uv_prepare_init(&loop_, &p.handle);
  uv_prepare_start(&p.handle,
                   [](uv_prepare_t* h) { static_cast<Holder<uv_prepare_t>*>(h->data)->fn(); });
}

Loop::Alarm& Loop::alarm(std::function<void()> fn) {
  Alarm& a = *alarms_.emplace_back(std::make_unique<Alarm>());
  a.fn_ = std::move(fn);
  a.handle_.data = &a;
  uv_timer_init(&loop_, &a.handle_);
  return a;
}

void Loop::Alarm::set(std::chrono::steady_clock::time_point when) {
  using namespace std::chrono;
  if (when == steady_clock::time_point::max()) {
    uv_timer_stop(&handle_);
    return;
  }
  // Rounds up to libuv's milliseconds. A timer that fires early would have to be set again.
  const auto wait = std::max<std::int64_t>(
      0, duration_cast<milliseconds>(when - steady_clock::now() + microseconds(999)).count());
  uv_update_time(handle_.loop);
  uv_timer_start(
      &handle_, [](uv_timer_t* h) { static_cast<Alarm*>(h->data)->fn_(); },
      static_cast<std::uint64_t>(wait), 0);
}

void Loop::on_stop_signal(std::function<void(StopSignal)> fn) {
  on_service_stop([this, fn] { post(std::bind_front(fn, StopSignal::terminate)); });
  for (const int number : {SIGINT, SIGTERM}) {
    auto& s = *signals_.emplace_back(std::make_unique<Holder<uv_signal_t>>());
    s.fn = std::bind_front(fn, number == SIGINT ? StopSignal::interrupt : StopSignal::terminate);
    s.handle.data = &s;
    uv_signal_init(&loop_, &s.handle);
    uv_signal_start(
        &s.handle, [](uv_signal_t* h, int) { static_cast<Holder<uv_signal_t>*>(h->data)->fn(); },
        number);
  }
}

void Loop::run() { uv_run(&loop_, UV_RUN_DEFAULT); }
void Loop::stop() { uv_stop(&loop_); }

}  // namespace syncline
