#pragma once
#include <functional>
#include <string>

#include "protocol/bytes.h"
#include "protocol/error.h"

namespace syncline {

// Validates an LMDB file (0.9, 64-bit, little-endian) without LMDB, which crashes on corrupt pages.
// Checks the tree structure, the use of each page and the key order, and calls `value_ok` for each
// value of a named database. Nobody may be writing the file.
//
// A missing or empty file passes. Error::invalid describes the damage, without the path.
Status check_lmdb_file(const std::string& path,
                       const std::function<bool(BytesView key, BytesView value)>& value_ok);

}  // namespace syncline
