#pragma once
#include <cstdint>
#include <string>
#include <vector>

namespace syncline {

// A process that answers requests for a web server or for PHP.
struct WebWorker {
  std::string program;  // nginx, apache2, httpd or php-fpm
  std::uint32_t uid = 0;
  std::int64_t started_s = 0;  // since the Unix epoch
};

// Returns the children of these programs, where root runs the parent: anybody else could call a
// program nginx. Finds none unless this process is root's. Only for Linux.
std::vector<WebWorker> find_web_workers();

// True if the user runs any program other than nginx, also in a container, or if PHP-FPM runs,
// which may start its workers only on demand. Needs root.
bool may_run_application(std::uint32_t uid);

}  // namespace syncline
