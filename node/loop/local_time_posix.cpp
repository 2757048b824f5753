#include <ctime>

#include "node/loop/local_time.h"

namespace syncline {

std::uint32_t local_minute_of_day() {
  const std::time_t now = std::time(nullptr);
  std::tm local{};
  if (localtime_r(&now, &local) == nullptr) return 0;
  return static_cast<std::uint32_t>(local.tm_hour * 60 + local.tm_min);
}

std::uint64_t machine_up_ms() {
  timespec up{};
  if (clock_gettime(CLOCK_BOOTTIME, &up) != 0) return 0;
  return static_cast<std::uint64_t>(up.tv_sec) * 1000 +
         static_cast<std::uint64_t>(up.tv_nsec) / 1'000'000;
}

}  // namespace syncline
