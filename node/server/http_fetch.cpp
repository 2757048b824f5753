#include "node/server/http_fetch.h"

#include "node/server/http_forwarded.h"
#include "protocol/ignore.h"
#include "protocol/limits.h"

namespace syncline {

constexpr std::chrono::milliseconds kFindReplyTimeout{limits::find_reply_timeout_ms};
constexpr const char* kNginxResume = "@syncline_resume";
constexpr unsigned kRounds = 3;            // what arrives may be a symlink to another missing file
constexpr std::size_t kMaxFetches = 1024;  // also those that only wait for the disk
constexpr std::size_t kMaxFindsPerVisitor = limits::http_finds * 3 / 4;

// Returns the visitor's address if the web server passes it on, or "".
static std::string visitor_of(const http::Request& request) {
  const bool is_named = request.headers.contains("syncline-client");
  const std::string chain = request.header(is_named ? "syncline-client" : "x-forwarded-for");
  return http::parse_forwarded(chain).source;
}

HttpFetch::HttpFetch(FileSource& source)
    : source_(source), fetches_(kMaxFetches), finds_(limits::http_finds, kMaxFindsPerVisitor) {}

void HttpFetch::answer(HttpExchange& exchange) {
  const http::Request& request = exchange.request;
  http::Response& response = exchange.response;
  // nginx continues in the named location that it gave, whatever the status is.
  if (request.header("syncline-resume") == kNginxResume)
    response.headers["X-Accel-Redirect"] = kNginxResume;
  response.status = 204;
  auto target = http::percent_decode(request.path().substr(kPrefix.size()));
  // Caddy's versions escape a rewritten path differently, but a query alike.
  if (target && target->empty()) target = request.parameter("path").value_or("");
  const std::size_t slash = target ? target->find('/') : std::string::npos;
  if (slash == std::string::npos) return count(missed);
  if (!exchange.hold(fetches_)) return give_up(exchange, 503);
  open(exchange, {target->substr(0, slash), target->substr(slash + 1)});
}

void HttpFetch::open(HttpExchange& exchange, const Wanted& wanted) {
  // Returns where a missing file would be, after symlinks. Returns nullopt if the file is here.
  const auto find_missing = [this, wanted]() -> std::optional<std::string> {
    std::string path = wanted.path;
    if (source_.open(wanted.folder, path)) return std::nullopt;
    return path;
  };
  exchange.read_disk(find_missing,
                     [this, wanted, &exchange](const std::optional<std::string>& missing) {
                       if (!missing) return count(wanted.round == 0 ? served : fetched);
                       // Another round is needed only if what arrived is a symlink, and open() has
                       // followed it.
                       if (wanted.round > 0 && *missing == wanted.path) return count(fetched);
                       if (!is_canonical_path(*missing) || is_own_path(*missing))
                         return count(missed);
                       find(exchange, {wanted.folder, *missing, wanted.round + 1});
                     });
}

// Has the node bring the path to this disk.
void HttpFetch::find(HttpExchange& exchange, const Wanted& wanted) {
  const std::shared_ptr<HttpQuota> permit = finds_.take(visitor_of(exchange.request));
  if (!permit) return give_up(exchange, 503);
  exchange.ask<FoundFile>(
      [this, wanted](FindAnswer answer) {
        source_.find(wanted.folder, wanted.path, std::move(answer));
      },
      kFindReplyTimeout,
      [this, wanted, permit, &exchange](const std::optional<FoundFile>& answer) {
        const FoundFile found = answer.value_or(FoundFile{FoundFile::Where::unavailable});
        if (found.where == FoundFile::Where::nowhere) return count(missed);
        if (found.where == FoundFile::Where::unavailable)
          return give_up(exchange, found.minority_silent ? 504 : 503);
        if (wanted.round < kRounds) open(exchange, wanted);
      });
}

void HttpFetch::give_up(HttpExchange& exchange, int status) {
  exchange.response.status = status;
  // nginx keeps this header across X-Accel-Redirect, so the site's answer gets it.
  exchange.response.headers["Cache-Control"] = "no-store";
  count(unavailable);
}

std::vector<FileRequests> HttpFetch::requests() const {
  return {{"served", counts_[served]},
          {"fetched", counts_[fetched]},
          {"missed", counts_[missed]},
          {"unavailable", counts_[unavailable]}};
}

}  // namespace syncline
