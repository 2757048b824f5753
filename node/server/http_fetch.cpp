#include "node/server/http_fetch.h"

#include "protocol/ignore.h"
#include "protocol/limits.h"

namespace syncline {

constexpr std::chrono::milliseconds kPatience{limits::find_patience_ms};
constexpr const char* kNginxResume = "@syncline_resume";
constexpr unsigned kRounds = 3;  // what arrives may be a symlink to another missing file

void HttpFetch::answer(const http::Request& request, http::Response& response) {
  // nginx continues in the named location that it gave, whatever the status is.
  if (request.header("syncline-resume") == kNginxResume)
    response.headers["X-Accel-Redirect"] = kNginxResume;
  response.status = 204;
  auto target = http::percent_decode(request.path().substr(kPrefix.size()));
  // Caddy's versions escape a rewritten path differently, but a query alike.
  if (target && target->empty()) target = request.parameter("path").value_or("");
  const std::size_t slash = target ? target->find('/') : std::string::npos;
  if (slash == std::string::npos) return count(missed);
  const std::string folder = target->substr(0, slash);
  std::string path = target->substr(slash + 1);
  for (unsigned round = 0; round < kRounds; ++round) {
    const std::string asked = path;
    if (source_.open(folder, path)) return count(round == 0 ? served : fetched);
    // Another round is needed only if what arrived is a symlink, and open() has followed it.
    if (round > 0 && path == asked) return count(fetched);
    if (!is_canonical_path(path) || is_own_path(path)) return count(missed);
    const FoundFile found = find(folder, path);
    if (found.where == FoundFile::Where::nowhere) return count(missed);
    if (found.where == FoundFile::Where::unavailable) {
      response.status = found.minority_silent ? 504 : 503;
      // nginx keeps this header across X-Accel-Redirect, so the site's answer gets it.
      response.headers["Cache-Control"] = "no-store";
      return count(unavailable);
    }
  }
}

// Blocks until the node has brought the path to this disk, or has given up.
FoundFile HttpFetch::find(const std::string& folder, const std::string& path) {
  const HttpPermit permit(finding_, limits::http_finds);
  if (!permit.got()) return {FoundFile::Where::unavailable};
  const auto found = bridge_->call<FoundFile>(
      [this, folder, path](FindAnswer answer) { source_.find(folder, path, std::move(answer)); },
      kPatience);
  return found.value_or(FoundFile{FoundFile::Where::unavailable});
}

std::vector<FileRequests> HttpFetch::requests() const {
  return {{"served", counts_[served]},
          {"fetched", counts_[fetched]},
          {"missed", counts_[missed]},
          {"unavailable", counts_[unavailable]}};
}

}  // namespace syncline
