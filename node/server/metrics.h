#pragma once
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/control/control.h"

namespace syncline {

// How many HTTP requests for files had one result, since the process started.
struct FileRequests {
  const char* result;  // "served", "fetched", "missed" or "unavailable"
  std::uint64_t count;
};

// Returns the body of GET /metrics in the Prometheus text format 0.0.4. Thread-safe.
std::string metrics_text(const StatusReply& status, const std::vector<FileRequests>& requests);

}  // namespace syncline
