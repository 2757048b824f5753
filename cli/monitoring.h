#pragma once
#include "protocol/control/control.h"

// `syncline events`, `syncline ui` and `syncline monitoring`.
namespace syncline {

struct ShowEvents {
  std::optional<std::uint64_t> since;
  bool follow = false;
};
struct PrintMonitoring {
  enum class What : std::uint8_t { scrape, alerts, dashboard } what = What::scrape;
};

// Prints events, one a line. With `follow` it outlasts restarts of the node, and returns only if
// the output is closed or the cursor is refused.
Status show_events(const std::string& home, const ShowEvents& show, bool json);
// Returns a file for Prometheus or Grafana. Only the scrape job needs a running node.
Result<std::string> monitoring_file(const std::string& home, PrintMonitoring print);
std::string render(const EventsReply& reply);
// Returns the address of the web page. On a terminal it also says how to get there.
std::string render(const UiReply& page);

}  // namespace syncline
