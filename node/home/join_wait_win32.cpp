#include <algorithm>

#include "node/home/join_wait.h"
#include "storage/win32/socket_win32.h"

namespace syncline {

void wait_readable(int fd, Clock::time_point until) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now()).count();
  win32::poll_socket(fd, POLLIN, static_cast<int>(std::clamp<std::int64_t>(left, 0, 1000)));
}

}  // namespace syncline
