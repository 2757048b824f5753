#pragma once
#include <map>

#include "node/folder/exclusions.h"

namespace syncline {

// Keeps track of root's private directories in a folder. The FileSystem refuses to enter them, and
// that alone protects their files. This class makes them behave like ignored paths, so that their
// files do not show up as problems, and has them scanned once a chown or chmod has opened them.
//
// `cp -a` and `tar` keep each directory private while root fills it. New ignore rules cost a pass
// over the whole index, so a directory is excluded by a rule only after it has stayed private for
// some seconds. Use it on the loop thread.
class PrivateDirectories {
 public:
  // `scan` must scan the path, and then send the replica a ScanFinished. `context` and `exclusions`
  // must outlive this object.
  PrivateDirectories(const FolderContext& context, Exclusions& exclusions,
                     std::function<void(const std::string& path)> scan)
      : context_(context), exclusions_(exclusions), scan_(std::move(scan)) {}

  // Call when the folder is opened, before its ignore file is read. The directories that were
  // excluded at the last stop and still are private stay excluded, so that the rules do not change.
  void open(FileSystem& fs);
  // Call when a read has been refused because of a private directory.
  void on_refused(const std::string& path);
  // Call when a scan has left `path` out for that reason.
  void on_skipped(const std::string& path);
  // Returns false for an event inside a private directory. Turns a rename into one into a removal.
  bool filter(WatchEvent& event);
  // Call periodically. Excludes the directories that have stayed private.
  void check_up();

  // Returns the directories that an administrator should know of.
  std::vector<std::string> reported() const;

 private:
  struct Directory {
    Clock::time_point since;
    bool is_excluded = false;
  };

  bool examine(const std::string& path);
  bool covers(std::string_view path) const;
  void recheck_below(std::string_view directory);
  std::vector<std::string> excluded() const;
  void save(const std::vector<std::string>& paths);
  std::string stored_name() const;

  const FolderContext& context_;
  Exclusions& exclusions_;
  const std::function<void(const std::string& path)> scan_;
  std::map<std::string, Directory, std::less<>> directories_;  // by path
};

}  // namespace syncline
