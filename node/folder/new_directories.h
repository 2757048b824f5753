#pragma once
#include <map>
#include <optional>
#include <string>

#include "node/replica/events.h"
#include "node/replica/path_key.h"

namespace syncline {

// The directory in which this job makes something new, or which it makes, where others may come to
// it: then they are best done together (Folder::apply_new). nullopt: it is another job.
std::optional<PathKey> new_in(const FileJob& job);
inline bool makes_directory(const ApplyJob& job) {
  return job.request.content.kind == Kind::directory;
}

// Directories that are being made, with what is known to be in them. What else goes into one waits
// for it on its strand: to make a directory for that meanwhile would be in the way. One thread.
class NewDirectories {
 public:
  void begin(const PathKey& directory) {
    strands_.emplace(directory, strand_of(directory).value_or(directory.path));
  }
  void end(const PathKey& directory) { strands_.erase(directory); }
  // Where it goes on that is in, or is, such a directory; nullopt: it waits for none.
  std::optional<std::string> strand_of(const PathKey& path) const;

 private:
  std::map<PathKey, std::string> strands_;
};

}  // namespace syncline
