#pragma once
#include <optional>
#include <vector>

#include "protocol/text/text.h"

// The requests behind `syncline events` and `syncline ui`.
namespace syncline {

namespace limits {
inline constexpr std::size_t events_listed = 1000;  // in one reply
inline constexpr std::uint64_t events_timeout_ms = 60'000;
}  // namespace limits

// Something that has happened on this node. cli/manual/monitoring.md lists the types and their
// fields.
struct NodeEvent {
  std::uint64_t cursor = 0;  // rises from event to event, with gaps; valid on this node only
  WallTime time{};
  std::string type{};
  std::string folder{};  // its name
  std::string path{};    // relative to the folder
  std::uint64_t size = 0;
  std::string server{};  // the writer of the file, or the server that the event is about
  std::string text{};    // one line; of a conflict, its id
  bool operator==(const NodeEvent&) const = default;
};
struct EventsReply {
  std::vector<NodeEvent> events;  // oldest first
  std::uint64_t cursor = 0;       // `since` for the next request
  bool operator==(const EventsReply&) const = default;
};
// Lists the events after a cursor. Fails with Error::invalid for a cursor from the future.
struct EventsRequest {
  using Reply = EventsReply;
  std::optional<std::uint64_t> since{};  // 0: all that are kept; nullopt: from now on
  std::uint64_t tail = 0;                // without `since`: also the last so many of this run
  std::uint64_t timeout_ms = 0;          // how long to wait if there is no event yet
  bool operator==(const EventsRequest&) const = default;
};

struct UiReply {
  std::string url;  // secret: it holds the token
  WallTime expires;
  bool operator==(const UiReply&) const = default;
};
// Makes a token for the web page. A restart of the node ends all tokens.
struct UiRequest {
  using Reply = UiReply;
  bool operator==(const UiRequest&) const = default;
};

// Returns one line of JSON, without the newline.
std::string json_text(const NodeEvent& event);

}  // namespace syncline
