#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/error.h"

// Pure functions for HTTP's targets, dates, entity tags and ranges (RFC 9110).
namespace syncline::http {

// Returns the target's percent-decoded path, without query and fragment. Error::invalid means a bad
// escape, a NUL, or more than limits::path_bytes.
Result<std::string> decode_path(std::string_view target);

// These format and parse "Sun, 06 Nov 1994 08:49:37 GMT". Other formats parse as nullopt.
std::string date(std::int64_t unix_seconds);
std::optional<std::int64_t> parse_date(std::string_view text);

// Returns whether an If-None-Match value is "*" or matches `etag` by weak comparison.
bool none_match_names(std::string_view header, std::string_view etag);
// Returns whether an If-Range value names exactly this version.
bool range_holds(std::string_view header, std::string_view etag, std::int64_t modified_seconds);

struct Slice {
  std::uint64_t first = 0, last = 0;  // both included
  bool operator==(const Slice&) const = default;
};
struct Ranges {
  enum class Do : std::uint8_t { whole, slices, refuse } what = Do::whole;  // refuse: 416
  std::vector<Slice> slices;
};
// Chooses what to send of `size` bytes. -1 is an omitted number, as in "bytes=5-". Chooses the
// whole file if there are more than limits::http_ranges, or they add up to more than `size`.
Ranges choose_ranges(const std::vector<std::pair<std::int64_t, std::int64_t>>& wanted,
                     std::uint64_t size);

// Returns the media type for the file's extension, ignoring case, or application/octet-stream.
std::string content_type(std::string_view path);

}  // namespace syncline::http
