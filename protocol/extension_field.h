#pragma once
#include <optional>

#include "protocol/record.h"

// Reads and writes a field of Record::extensions whose value is one varint. The other fields stay
// as they are, also those of later releases. Thread-safe.
namespace syncline {

// Returns nullopt if the field is missing or malformed.
std::optional<std::uint64_t> number_field(const Record& record, std::uint64_t tag);
// Sets or removes the field. Call it before the record is signed.
void set_number_field(Record& record, std::uint64_t tag, std::optional<std::uint64_t> number);

}  // namespace syncline
