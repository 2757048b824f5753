#pragma once
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "storage/index/index.h"

namespace syncline {

// Lists up to `limit` non-empty files on the disk that have this content, according to the
// committed index. Each comes with the fingerprint that it has while it is unchanged. Thread-safe.
std::vector<std::pair<std::string, Fingerprint>> files_with(Kv& kv, FolderId folder,
                                                            const Hash128& content,
                                                            std::size_t limit);

}  // namespace syncline
