#pragma once
#include <map>
#include <optional>
#include <string>

#include "node/replica/api/path_key.h"

namespace syncline {

// The directories that jobs are creating. Other jobs below such a directory wait on its strand.
// They would create it as a missing parent otherwise, with the default mode. One thread.
class NewDirectories {
 public:
  void begin(const PathKey& directory) {
    strands_.emplace(directory, strand_above(directory).value_or(directory.path));
  }
  void end(const PathKey& directory) { strands_.erase(directory); }
  // Returns the strand of the nearest new directory above `path`; nullopt if there is none.
  std::optional<std::string> strand_above(const PathKey& path) const;

 private:
  std::map<PathKey, std::string> strands_;
};

}  // namespace syncline
