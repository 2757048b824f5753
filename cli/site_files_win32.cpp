#include "cli/site_files.h"

#include "storage/win32/links_win32.h"
#include "storage/win32/security_win32.h"

namespace syncline {
namespace {

// Returns the path of an open file with all links resolved; empty on failure.
std::wstring resolved_path(HANDLE file) {
  std::wstring path(32768, L'\0');
  const DWORD size = ::GetFinalPathNameByHandleW(file, path.data(), DWORD{32768}, 0);
  path.resize(size < path.size() ? size : 0);
  return path;
}

bool is_file_below(const std::string& root, HANDLE file) {
  const auto top = win32::open_path(root, FILE_READ_ATTRIBUTES);
  if (!top) return false;
  std::wstring prefix = resolved_path(top->get());
  if (!prefix.ends_with(L'\\')) prefix += L'\\';
  return prefix.size() > 1 && resolved_path(file).starts_with(prefix);
}

}  // namespace

bool create_public_file(const std::string& root, const std::string& path,
                        std::string_view content) {
  const auto file = win32::open_path(root + "/" + path, GENERIC_WRITE, CREATE_NEW);
  return file && is_file_below(root, file->get()) && win32::write_at(file->get(), 0, content, path);
}

std::optional<std::string> read_file_below(const std::string& root, const std::string& path,
                                           std::size_t max_bytes) {
  const auto file = win32::open_path(root + "/" + path, GENERIC_READ);
  if (!file || !is_file_below(root, file->get())) return std::nullopt;
  std::string text(max_bytes, '\0');
  const auto size = win32::read_at(file->get(), 0, text, path);
  if (!size) return std::nullopt;
  text.resize(*size);
  return text;
}

bool remove_file_below(const std::string& root, const std::string& path) {
  const auto file = win32::open_path(root + "/" + path, DELETE | FILE_READ_ATTRIBUTES);
  if (!file || !is_file_below(root, file->get())) return false;
  FILE_DISPOSITION_INFO removal{TRUE};
  return ::SetFileInformationByHandle(file->get(), FileDispositionInfo, &removal, sizeof removal);
}

bool is_mount_below(const std::string&, const std::string&) { return false; }

Result<std::string> read_trusted_file(const std::string& path, std::size_t max_bytes) {
  std::string text(max_bytes, '\0');
  return win32::check_no_foreign_link(path)
      .and_then([&] { return win32::open_path(path, GENERIC_READ); })
      .and_then([&](const auto& file) { return win32::read_at(file.get(), 0, text, path); })
      .transform([&](std::size_t size) { return text.substr(0, size); });
}

Status create_trusted_file(const std::string& path, std::string_view content) {
  if (const Status plain = win32::check_no_foreign_link(path); !plain) return plain;
  std::error_code ignored;  // the file cannot be created then, which is reported
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  return win32::open_path(path, GENERIC_WRITE, CREATE_NEW).and_then([&](const auto& file) {
    return win32::write_at(file.get(), 0, content, path);
  });
}

}  // namespace syncline
