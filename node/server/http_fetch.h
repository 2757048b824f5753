#pragma once
#include <array>
#include <atomic>
#include <memory>
#include <string>

#include "node/server/file_source.h"
#include "node/server/http_bridge.h"
#include "node/server/http_message.h"
#include "node/server/metrics.h"

namespace syncline {

// Answers GET /v1/fetch/NAME/PATH, by which a web server has a missing file brought to its disk.
// Tells neither the content nor whether the file exists, so it needs no permission. Thread-safe.
class HttpFetch {
 public:
  static constexpr std::string_view kPrefix = "/v1/fetch/";

  HttpFetch(FileSource& source, std::shared_ptr<HttpBridge> bridge)
      : source_(source), bridge_(std::move(bridge)) {}

  // Requires a target that begins with kPrefix. 204: the disk is up to date at that path; 504: a
  // member could not be asked; 503: no majority could be asked, or the file did not arrive.
  void answer(const http::Request& request, http::Response& response);

  std::vector<FileRequests> requests() const;

 private:
  enum Count : std::size_t { served, fetched, missed, unavailable };
  FoundFile find(const std::string& folder, const std::string& path);
  void count(Count what) { counts_[what].fetch_add(1, std::memory_order_relaxed); }

  FileSource& source_;
  std::shared_ptr<HttpBridge> bridge_;
  std::atomic<std::size_t> finding_{0};
  std::array<std::atomic<std::uint64_t>, 4> counts_{};
};

}  // namespace syncline
