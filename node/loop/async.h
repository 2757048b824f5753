#pragma once
#include <coroutine>
#include <exception>
#include <optional>
#include <utility>

// Coroutines for one thread. They do no I/O, and know no clock.
namespace syncline {

// The result of a coroutine, which starts at once. Await it at most once, and keep it until it is
// done, unless nothing will resume the coroutine any more. The coroutine should take its arguments
// by value, unless its caller awaits it.
template <class T>
class [[nodiscard]] Async {
 public:
  struct promise_type {
    using Handle = std::coroutine_handle<promise_type>;
    struct ResumeCaller : std::suspend_always {
      std::coroutine_handle<> await_suspend(Handle ended) noexcept {
        return ended.promise().caller;
      }
    };
    Async get_return_object() { return Async(Handle::from_promise(*this)); }
    std::suspend_never initial_suspend() { return {}; }
    ResumeCaller final_suspend() noexcept { return {}; }
    void return_value(T value) { result.emplace(std::move(value)); }
    void unhandled_exception() { std::terminate(); }

    std::optional<T> result{};
    std::coroutine_handle<> caller = std::noop_coroutine();
  };

  Async(Async&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  ~Async() {
    if (handle_) handle_.destroy();
  }

  bool is_done() const { return handle_.done(); }
  bool await_ready() const { return is_done(); }
  void await_suspend(std::coroutine_handle<> caller) { handle_.promise().caller = caller; }
  T await_resume() { return *std::move(handle_.promise().result); }

 private:
  explicit Async(promise_type::Handle handle) : handle_(handle) {}

  promise_type::Handle handle_;
};

// Awaits the value of a function with a callback. `start` gets that callback, which must be called
// once, at once or later, and which resumes the coroutine.
template <class T, class Start>
auto called_back(Start start) {
  struct Awaiter : std::suspend_always {
    Start call;
    std::optional<T> result{};
    bool is_suspended = false;

    bool await_suspend(std::coroutine_handle<> caller) {
      call([this, caller](T value) {
        result.emplace(std::move(value));
        if (is_suspended) caller.resume();
      });
      return is_suspended = !result.has_value();
    }
    T await_resume() { return *std::move(result); }
  };
  return Awaiter{{}, std::move(start)};
}

}  // namespace syncline
