#pragma once
#include "node/folder/folder_context.h"

namespace syncline {

// The disk's side of `folder refill`: a paused folder in which an intruder may have hidden changes.
// All methods block on the disk. Use it from one thread at a time.
class SuspectTree {
 public:
  // What is at a path that the index has on disk.
  struct Inspection {
    enum class State : std::uint8_t { intact, other_attributes, foreign };
    std::string path;
    State state = State::foreign;
    DiskState found{};  // unless it is foreign
  };

  // Opens the folder, and gives it a marker if it has none. `name` is that of the directory in the
  // store that takes what is set aside.
  static Result<std::shared_ptr<SuspectTree>> open(const FolderOptions& options,
                                                   const std::string& name);

  // Reads all of the entry, whatever its dates say.
  Inspection inspect(const std::string& path, const PathEntry& entry);
  // Moves what the index does not have on disk out of some directories. Returns the moved paths.
  // Call it until is_swept().
  Result<std::vector<std::string>> sweep(const IndexReader& index);
  bool is_swept() const { return unswept_.empty(); }
  // Replaces the marker's directory, in which the site can hide files. On the index's thread.
  Status renew_marker(Index& index);
  // Returns the absolute path of what was set aside.
  std::string aside_path() const;

 private:
  SuspectTree(const FolderOptions& options, OpenFolder open, std::string aside)
      : options_(options), open_(std::move(open)), aside_(std::move(aside)) {}
  Status sweep_directory(const std::string& directory, const IndexReader& index,
                         std::vector<std::string>& moved);
  Result<bool> set_aside(const std::string& path);

  const FolderOptions options_;
  const OpenFolder open_;
  const std::string aside_;
  std::vector<std::string> unswept_{std::string()};  // directories that the index knows
};

}  // namespace syncline
