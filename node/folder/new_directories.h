#pragma once
#include <map>
#include <optional>
#include <string>

#include "node/replica/api/events.h"
#include "node/replica/api/path_key.h"

namespace syncline {

// Returns the directory whose group (Folder::apply_new) can take this job: the directory that the
// job creates, or the one in which it creates a file or link. Returns nullopt for any other job.
std::optional<PathKey> new_in(const FileJob& job);
inline bool makes_directory(const ApplyJob& job) {
  return job.request.content.kind == Kind::directory;
}

// The directories that groups are creating. Other jobs below such a directory wait on its strand,
// because they would create it as a missing parent otherwise. One thread.
class NewDirectories {
 public:
  void begin(const PathKey& directory) {
    strands_.emplace(directory, strand_of(directory).value_or(directory.path));
  }
  void end(const PathKey& directory) { strands_.erase(directory); }
  // Returns the strand of the new directory at or above `path`; nullopt if there is none.
  std::optional<std::string> strand_of(const PathKey& path) const;

 private:
  std::map<PathKey, std::string> strands_;
};

}  // namespace syncline
