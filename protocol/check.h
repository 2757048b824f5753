#pragma once
#include <string_view>

// CHECK(condition) or CHECK(condition, subject) states an invariant, in every build. If it does
// not hold, logs one line and aborts, so the index never commits the broken step. A node survives
// kill -9: stopping is safer than spreading a wrong entry. `subject` is usually a path, and is
// evaluated only on failure.
//
// Never check what a peer, an application, a file on disk or a user can cause. Return an error.
#define CHECK(condition, ...)   \
  (static_cast<bool>(condition) \
       ? void()                 \
       : ::syncline::fail_check(__FILE__, __LINE__, #condition __VA_OPT__(, ) __VA_ARGS__))

namespace syncline {

[[noreturn]] void fail_check(const char* file, int line, const char* condition,
                             std::string_view subject = {});

// Sends the line of a failed check to `log` instead of stderr. `log` may run on any thread, and
// must have written the line when it returns.
void set_check_log(void (*log)(std::string_view line));

}  // namespace syncline
