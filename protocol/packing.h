#pragma once
#include "protocol/bytes.h"
#include "protocol/error.h"

namespace syncline {

// Compresses whole messages with zstd (PROTOCOL.md, "Packed"). Many small text files in one message
// then compress as well as one large file. Thread-safe.

// Returns the packed message, or the original if packing saves less than an eighth. Tries a sample
// first, so that images cost little.
SharedParts pack(SharedParts message);
bool is_packed(BytesView message);
// Returns the bytes that a message has, or claims to have once it is unpacked.
std::size_t unpacked_size(BytesView message);
// Reverses pack(). Fails with Error::invalid. Allocates at most limits::message_bytes.
Result<Bytes> unpack(BytesView packed);

}  // namespace syncline
