#pragma once
#include <map>
#include <string>
#include <vector>

#include "node/replica/api/views.h"
#include "node/replica/base/env.h"

namespace syncline::core {

// The files of one folder whose bytes are known to have changed although nobody wrote to them. A
// scan does not read such a file again, so the list is kept across restarts. A file is known by its
// inode, which follows it through renames and changes of attributes. An entry ends when the file
// is replaced or deleted, or when a read finds the right bytes.
class DamagedFiles {
 public:
  DamagedFiles(Env& env, FolderId folder);

  // `known` is what the index has at `path`. Without a fingerprint it stands for the kept bytes of
  // the conflicts whose loser has that content. A full list takes no more files.
  void add(const std::string& path, const DiskState& known);
  // Reports that a read has found these bytes in the file.
  void remove(const DiskState& found);
  void append_to(std::vector<ProblemView>& views) const;
  void tick();

 private:
  using Key = std::pair<Hash128, std::uint64_t>;  // the right content and the inode
  struct File {
    std::string path;  // when it was found
    std::uint64_t since_wall_ms = 0;
  };
  std::string name_of(const Key& key) const;
  std::string locate(const Key& key, const File& file) const;

  Env& env_;
  const FolderId folder_;
  const std::string prefix_;  // of the names of the index's meta values
  std::map<Key, File> files_;
  std::uint64_t next_check_ms_ = 0;
};

}  // namespace syncline::core
