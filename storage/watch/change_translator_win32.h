#pragma once
#include <chrono>
#include <map>

#include "storage/watch/directory_changes_win32.h"
#include "storage/watch/watcher.h"

namespace syncline::win32 {

// Turns the changes that Windows reports into WatchEvents. One thread.
//
// Windows does not report that a file was closed. So a written file is probed for writers: at once,
// and then at growing intervals.
class ChangeTranslator {
 public:
  ChangeTranslator(Resolver& paths, Watcher::Sink sink) : paths_(paths), sink_(std::move(sink)) {}

  // `of_directories`: the names in `changes` that come, go or move are those of directories.
  void translate(std::span<const DirectoryChanges::Change> changes, bool of_directories);
  // Probes the files that are due. Returns the milliseconds until the next call, or INFINITE.
  DWORD probe();
  // Makes all files due that may have been closed.
  void end_backoff();

 private:
  using Clock = std::chrono::steady_clock;
  struct Unclosed {
    Clock::time_point due{};
    std::chrono::milliseconds interval{1};
    bool written = false, added = false;
  };

  void on_added(const std::string& path, bool directory);
  void on_removed(const std::string& path, bool directory);
  void on_moved(const std::string& from, const std::string& to, bool directory);
  void await_close(const std::string& path, bool written);
  bool report_if_closed(std::string path, Unclosed& state);
  void emit(WatchEvent::Kind kind, std::string path, bool directory, std::string from = "");

  Resolver& paths_;
  const Watcher::Sink sink_;
  std::map<std::string, Unclosed> unclosed_;
};

}  // namespace syncline::win32
