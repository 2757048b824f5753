#pragma once
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "storage/watch/watcher.h"
#include "tests/sim/history.h"
#include "tests/sim/random.h"
#include "tests/sim/schedule.h"

namespace syncline::sim {

// Returns the event that the real watcher makes of a change. `from` is the old path of a rename.
inline WatchEvent watch_event(WatchEvent::Kind kind, std::string path, bool directory = false,
                              std::string from = {}) {
  const bool subtree = directory && kind == WatchEvent::Kind::moved;
  WatchEvent event{kind, std::move(path), std::move(from), directory, subtree, {}};
  event.writes_reported = kind == WatchEvent::Kind::attributes;
  return event;
}

// Simulates the programs that use one node's folder, and records all their writes in the History. A
// step that does not fit the tree, such as an edit of a missing file, does nothing.
class Application {
 public:
  Application(std::size_t node, MemoryFileSystem& disk, History& history, Random random)
      : node_(node), disk_(disk), history_(history), random_(random) {}

  // Performs one step. Returns what the watcher would report.
  std::vector<WatchEvent> run(const Step& step, std::uint64_t at_us);
  static bool does(Verb verb) { return verb < Verb::ambush; }
  // Copies the paths that only the other folder has, with modes and times.
  void copy(Application& other, std::uint64_t at_us);
  // Ends the oldest `hold` of the path.
  std::vector<WatchEvent> finish_hold(const std::string& path, std::uint64_t at_us);
  std::vector<WatchEvent> finish_all(std::uint64_t at_us);
  // Drops all open files.
  void lose_power() { holds_.clear(); }
  bool holds(const std::string& path) const;
  bool holds_any() const { return !holds_.empty(); }
  std::vector<std::string> held() const;
  // Records that the node renamed a directory. Open files in it move along, and so do this
  // application's writes with history numbers from `since` to `until`.
  void carried(const std::string& from, const std::string& to, std::size_t since,
               std::size_t until);
  // Writes to `path` at the worst moment: between two file operations of the node.
  std::vector<WatchEvent> interfere(const std::string& path, std::uint64_t at_us);

 private:
  struct Hold {
    std::string path;
    std::unique_ptr<MemoryFileSystem::Writer> writer;
    std::optional<State> before;  // The last complete version at the path.
    std::string bytes;            // of the finished file
    std::size_t written = 0;
    std::uint64_t inode = 0;
    bool unlinked = false;  // An application has removed the file's name.
  };

  std::optional<State> at(const std::string& path);
  std::optional<Shown> shown(const std::string& path) { return read_path(disk_, history_, path); }
  std::string fresh_bytes(std::size_t size);
  bool make_parents(const std::string& path);
  bool ready_for_file(const std::string& path);
  using Change = WatchEvent::Kind;
  void note(Change kind, const std::string& path, bool directory = false,
            const std::string& from = {}) {
    notices_.push_back(watch_event(kind, path, directory, from));
  }
  void wrote(const std::string& path, std::optional<State> before, std::optional<State> after) {
    history_.wrote(at_us_, node_, path, std::move(before), std::move(after), disk_.changes());
  }
  bool is_in_place(const Hold& hold);
  bool holds_half(const std::string& path) const;  // The file is incomplete.
  void unlink_holds(const std::string& path);
  void write(const std::string& path, const std::string& bytes, bool keep_mtime = false);
  void save(const std::string& path, const std::string& bytes);
  void edit(const std::string& path, bool sneak);
  void redate(const std::string& path);
  void append(const std::string& path, std::size_t size);
  void hold(const std::string& path);
  void linger(const std::string& path);
  void change_mode(const std::string& path, std::uint32_t mode);
  void change_owner(const std::string& path, std::uint32_t uid);
  bool can_name(const std::string& path);
  bool can_do(const Step& step);
  void touch(const std::string& path);
  void remove(const std::string& path);
  void make_link(const std::string& path, const std::string& target);
  void rename(const std::string& from, const std::string& to);
  void run_on_directory(const Step& step);  // application_careful.cpp
  // application_hostile.cpp
  void run_hostile(const Step& step);
  void wrote_through_links(const std::string& path, const State& before);
  void swap(const std::string& a, const std::string& b);
  void move(const std::string& from, const std::string& to);

  std::size_t node_;
  MemoryFileSystem& disk_;
  History& history_;
  Random random_;
  std::uint64_t at_us_ = 0;
  std::uint64_t made_ = 0;
  std::vector<std::unique_ptr<Hold>> holds_;
  struct Patched {
    State state;                // after the patch
    std::int64_t mtime_ns = 0;  // before it
  };
  std::map<std::string, Patched> patched_;
  std::vector<WatchEvent> notices_;
};

}  // namespace syncline::sim
