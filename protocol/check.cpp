#include "protocol/check.h"

#include <fmt/format.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>

#include "protocol/text/text.h"

namespace syncline {
namespace {

void log_to_stderr(std::string_view line) {
  std::fprintf(stderr, "%.*s\n", static_cast<int>(line.size()), line.data());
  std::fflush(stderr);
}

std::atomic<void (*)(std::string_view)> check_log = log_to_stderr;

}  // namespace

void fail_check(const char* file, int line, const char* condition, std::string_view subject) {
  const std::string about = subject.empty() ? "" : " for " + printable(subject);
  check_log.load()(fmt::format("{}:{}: the check `{}` failed{}; this is a bug, please report it",
                               file, line, condition, about));
  std::abort();
}

void set_check_log(void (*log)(std::string_view line)) { check_log = log; }

}  // namespace syncline
