#pragma once
#include <cstdint>
#include <string>
#include <vector>

// The request behind `syncline hook test`.
namespace syncline {

namespace limits {
inline constexpr std::size_t named_hooks = 8;  // sections [hooks.NAME], besides [hook]
inline constexpr std::uint64_t hook_test_seconds = 60;
}  // namespace limits

// What one hook has made of the test event.
struct HookOutcome {
  std::string name;  // "hook" for the section [hook]
  std::string program, user;
  std::string failure{};  // empty if the program has exited with status 0
  std::string errors{};   // the end of its standard error; may hold secrets
  std::string problem{};  // what `status` says about the hook's real events, or ""
  bool operator==(const HookOutcome&) const = default;
};
struct HookTestReply {
  std::vector<HookOutcome> hooks;
  bool operator==(const HookTestReply&) const = default;
};
// Calls hooks once with an event of the type "test", whatever their `events`. The call is ended
// after the hook's timeout, or after limits::hook_test_seconds. Error::not_found: there is no such
// hook. Error::busy: another test is running.
struct HookTestRequest {
  using Reply = HookTestReply;
  std::string name{};  // empty: all hooks
  bool operator==(const HookTestRequest&) const = default;
};

}  // namespace syncline
