#pragma once
#include "node/folder/context/folder_context.h"
#include "storage/folder/set_aside.h"

namespace syncline {

// Does the disk work of `syncline folder refill`. It checks a paused folder, in which an intruder
// may have hidden changes, against the index, and moves everything unknown out of it. All methods
// block on the disk. Use it from one thread at a time.
class SuspectTree {
 public:
  // How a path on the disk compares with the index: it is equal (`intact`), it is a directory whose
  // attributes must be set again (`other_attributes`), or it cannot be trusted (`foreign`).
  struct Inspection {
    enum class State : std::uint8_t { intact, other_attributes, foreign };
    std::string path;
    State state = State::foreign;
    DiskState found{};  // what is on the disk; not set for State::foreign
  };

  // Opens the folder, and gives it a *marker* (the file .syncline/folder, which identifies it) if
  // it has none. Untrusted files will be moved to a directory called `name` in the folder's history
  // directory.
  static Result<std::shared_ptr<SuspectTree>> open(const FolderOptions& options,
                                                   const std::string& name);

  // Compares one path with its entry. A file is always hashed, because timestamps can be forged.
  Inspection inspect(const std::string& path, const PathEntry& entry);
  // Goes through the next few directories, and moves out everything that the index does not list as
  // being on the disk. Returns the moved paths. Call it until is_swept().
  Result<std::vector<std::string>> sweep(const IndexReader& index);
  bool is_swept() const { return unswept_.empty(); }
  // Replaces the marker's directory, .syncline, because an intruder can hide files there, too. Call
  // it on the thread that owns the index.
  Status renew_marker(Index& index);
  // Returns the absolute path of the directory to which sweep() moves files.
  std::string aside_path() const;

 private:
  SuspectTree(const FolderOptions& options, OpenFolder open, SetAside aside)
      : options_(options), open_(std::move(open)), aside_(std::move(aside)) {}
  Status sweep_directory(const std::string& directory, const IndexReader& index,
                         std::vector<std::string>& moved);
  Result<bool> set_aside(const std::string& path);

  const FolderOptions options_;
  const OpenFolder open_;
  const SetAside aside_;
  std::vector<std::string> unswept_{std::string()};  // the directories that sweep() has yet to list
};

}  // namespace syncline
