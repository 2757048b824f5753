#include <windows.h>

#include "node/loop/local_time.h"

namespace syncline {

std::uint32_t local_minute_of_day() {
  SYSTEMTIME now;
  ::GetLocalTime(&now);
  return now.wHour * 60u + now.wMinute;
}

}  // namespace syncline
