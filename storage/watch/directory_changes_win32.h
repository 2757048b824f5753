#pragma once
#include "storage/disk/resolver_win32.h"

namespace syncline::win32 {

// One recursive ReadDirectoryChangesW(). Use it from one thread at a time.
class DirectoryChanges {
 public:
  struct Change {
    DWORD action;      // FILE_ACTION_*
    std::string path;  // below the directory; may be an 8.3 alias
  };
  // Starts to watch `directory`. `filter` is a set of FILE_NOTIFY_CHANGE_*.
  static Result<std::unique_ptr<DirectoryChanges>> start(const std::string& directory,
                                                         DWORD filter);
  ~DirectoryChanges();

  // Is set while take() has something to return.
  HANDLE event() const { return event_.get(); }
  // Never blocks. Error::full: changes were lost. After any other error the watch has ended.
  Result<std::vector<Change>> take();

 private:
  // Some 4,000 changes. The kernel keeps a second buffer of this size for the time between reads.
  static constexpr DWORD kBufferBytes = 512 << 10;

  DirectoryChanges(std::string path, DWORD filter) : path_(std::move(path)), filter_(filter) {}
  Status request();

  const std::string path_;
  const DWORD filter_;
  const Handle event_ = make_event();
  Handle directory_;
  OVERLAPPED request_{};
  bool pending_ = false;
  alignas(DWORD) char buffer_[kBufferBytes];
};

}  // namespace syncline::win32
