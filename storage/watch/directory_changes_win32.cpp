#include "storage/watch/directory_changes_win32.h"

namespace syncline::win32 {

Result<std::unique_ptr<DirectoryChanges>> DirectoryChanges::start(const std::string& directory,
                                                                  DWORD filter) {
  std::unique_ptr<DirectoryChanges> out(new DirectoryChanges(directory, filter));
  const std::wstring name = widen_path(directory);
  out->directory_ =
      own(::CreateFileW(name.c_str(), FILE_LIST_DIRECTORY, kShareAll, nullptr, OPEN_EXISTING,
                        FILE_FLAG_BACKUP_SEMANTICS | FILE_FLAG_OVERLAPPED, nullptr));
  if (!out->directory_ || !out->event_) return os_error(::GetLastError(), "watch", directory);
  if (const Status asked = out->request(); !asked) return std::unexpected(asked.error());
  return out;
}

DirectoryChanges::~DirectoryChanges() {
  if (!pending_) return;
  DWORD bytes = 0;
  ::CancelIoEx(directory_.get(), &request_);
  ::GetOverlappedResult(directory_.get(), &request_, &bytes, TRUE);
}

Status DirectoryChanges::request() {
  request_.hEvent = event();
  pending_ = ::ReadDirectoryChangesW(directory_.get(), buffer_, kBufferBytes, TRUE, filter_,
                                     nullptr, &request_, nullptr);
  return pending_ ? Status{} : os_error(::GetLastError(), "watch", path_);
}

Result<std::vector<DirectoryChanges::Change>> DirectoryChanges::take() {
  std::vector<Change> changes;
  DWORD bytes = 0;
  if (!::GetOverlappedResult(directory_.get(), &request_, &bytes, FALSE)) {
    const DWORD error = ::GetLastError();
    if (error == ERROR_IO_INCOMPLETE) return changes;
    if (error != ERROR_NOTIFY_ENUM_DIR) return os_error(error, "watch", path_);
    bytes = 0;
  }
  for (DWORD at = 0, step = bytes; step != 0; at += step) {
    const auto* entry = reinterpret_cast<const FILE_NOTIFY_INFORMATION*>(buffer_ + at);
    changes.push_back(
        {entry->Action, narrow_path({entry->FileName, entry->FileNameLength / sizeof(wchar_t)})});
    step = entry->NextEntryOffset;
  }
  if (const Status asked = request(); !asked) return std::unexpected(asked.error());
  if (bytes == 0) return fail(Error::Code::full, "too many changes at once");
  return changes;
}

}  // namespace syncline::win32
