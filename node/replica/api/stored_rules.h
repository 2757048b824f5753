#pragma once
#include <string>

#include "protocol/ignore.h"
#include "storage/index/index.h"

// What the index keeps of a folder's ignore rules, as names for Index::meta(). See FORMAT.md.
namespace syncline {

// The text of the folder's own ignore file, as far as it is in force.
inline std::string rules_in_force_key(FolderId folder) { return "rules/" + std::to_string(folder); }

// How the core hands the cluster's ignore file to a send-only folder, which does not get that file.
// core::ClusterRules writes it, and IgnoreFollower reads it.
struct StoredClusterRules {
  static std::string text_key(FolderId folder) { return "cluster rules/" + std::to_string(folder); }
  static std::string hashes_key(FolderId folder) {
    return "cluster rules hash/" + std::to_string(folder);
  }
  static StoredClusterRules load(const Index& index, FolderId folder) {
    StoredClusterRules stored{index.meta(text_key(folder)).value_or("")};
    const Bytes hashes = index.meta(hashes_key(folder)).value_or("");
    if (hashes.size() >= Hash128::size) stored.sources.cluster = Hash128::from(hashes);
    if (hashes.size() >= 2 * Hash128::size)
      stored.sources.superseded = Hash128::from(BytesView(hashes).substr(Hash128::size));
    return stored;
  }

  std::string text{};
  IgnoreSources sources{};  // without `own`
};

}  // namespace syncline
