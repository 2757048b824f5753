#pragma once
#include <httplib.h>

#include <array>
#include <atomic>
#include <memory>
#include <string>

#include "node/server/file_source.h"
#include "node/server/http_bridge.h"
#include "node/server/metrics.h"

namespace syncline {

// Serves GET and HEAD of /v1/file/PATH and /v1/folder/NAME/PATH, on the HTTP threads. A missing
// file is fetched first. It is 404 only if no member has it.
class HttpFiles {
 public:
  static constexpr std::string_view kPrefix = "/v1/file/", kFolderPrefix = "/v1/folder/";
  static bool is_of(std::string_view target) {
    return target.starts_with(kPrefix) || target.starts_with(kFolderPrefix);
  }

  HttpFiles(FileSource& source, std::shared_ptr<HttpBridge> bridge)
      : source_(source), bridge_(std::move(bridge)) {}

  // Requires is_of(request.target). Clears the request's ranges, so that httplib does not apply
  // them again.
  void answer(httplib::Request& request, httplib::Response& response);

  // Answers GET /v1/fetch/NAME/PATH, by which a web server has a missing file brought to its disk.
  // 204: the disk is up to date at that path; 504: a member could not be asked; 503: no majority
  // could be asked, or the file did not arrive. Tells neither the content nor whether the file
  // exists, so it needs no permission.
  static constexpr std::string_view kFetchPrefix = "/v1/fetch/";
  void answer_fetch(const httplib::Request& request, httplib::Response& response);

  std::vector<FileRequests> requests() const;

 private:
  enum Count : std::size_t { served, fetched, missed, unavailable };
  void reply(const httplib::Request& request, httplib::Response& response,
             std::shared_ptr<HttpPermit> permit);
  bool fetch(const std::string& folder, const std::string& path, httplib::Response& response);
  FoundFile find(const std::string& folder, const std::string& path);
  void refuse(const Error& why, httplib::Response& response);
  void count(Count what) { counts_[what].fetch_add(1, std::memory_order_relaxed); }

  FileSource& source_;
  std::shared_ptr<HttpBridge> bridge_;
  std::atomic<std::size_t> answering_{0}, finding_{0};
  std::array<std::atomic<std::uint64_t>, 4> counts_{};
};

}  // namespace syncline
