#pragma once
#include <optional>

#include "protocol/record.h"

// A change that a scan has found is dated by the file's own times, so that it loses to later
// writes. An application can steer these times. So the record also says when its writer's node
// found it, and the history goes by that. See PROTOCOL.md, "Arrival". Thread-safe.
namespace syncline {

// Returns when a scan found the version, or a restore wrote it, which dates its versions by its
// plan. In ms since 1970. Nullopt for any other version.
std::optional<std::uint64_t> found_ms(const Record& record);
inline bool was_found_by_scan(const Record& record) {
  return record.cause != Cause::restore && found_ms(record);
}
// Sets or removes that time. Call it before the record is signed.
void set_found_ms(Record& record, std::optional<std::uint64_t> ms);

// Returns when the version entered the cluster, in ms since 1970. Ignores a time of discovery that
// lies far beyond `now_ms`: its writer's clock was wrong.
std::uint64_t arrival_ms(const Record& record, std::uint64_t now_ms);

}  // namespace syncline
