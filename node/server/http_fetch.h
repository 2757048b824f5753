#pragma once
#include <array>
#include <atomic>
#include <string>

#include "node/server/file_source.h"
#include "node/server/http_exchange.h"
#include "node/server/metrics.h"

namespace syncline {

// Answers GET /v1/fetch/NAME/PATH, by which a web server has a missing file brought to its disk.
// Tells neither the content nor whether the file exists, so it needs no permission. Thread-safe.
class HttpFetch {
 public:
  static constexpr std::string_view kPrefix = "/v1/fetch/";

  explicit HttpFetch(FileSource& source);

  // Requires a target that begins with kPrefix. 204: the disk is up to date at that path; 504: a
  // member could not be asked; 503: most could not be asked, or the file did not arrive.
  void answer(HttpExchange& exchange);

  std::vector<FileRequests> requests() const;

 private:
  enum Count : std::size_t { served, fetched, missed, unavailable };
  struct Wanted {
    std::string folder;
    std::string path;
    unsigned round = 0;  // how often the node has brought something
  };
  void open(HttpExchange& exchange, const Wanted& wanted);
  void find(HttpExchange& exchange, const Wanted& wanted);
  void give_up(HttpExchange& exchange, int status);
  void count(Count what) { counts_[what].fetch_add(1, std::memory_order_relaxed); }

  FileSource& source_;
  HttpQuota fetches_;
  HttpQuota finds_;
  std::array<std::atomic<std::uint64_t>, 4> counts_{};
};

}  // namespace syncline
