// Plays a Windows application, because Wine knows only the handles of its own processes. Reads one
// command per line, with tabs between the words, and answers with a Win32 error code or 0.
#include <iostream>
#include <map>
#include <sstream>
#include <vector>

#include "storage/win32/system_win32.h"

namespace {

using namespace syncline::win32;

Handle open_as(const std::wstring& path, DWORD access, DWORD share, DWORD disposition) {
  return own(::CreateFileW(path.c_str(), access, share, nullptr, disposition, 0, nullptr));
}

bool append(const Handle& file, const std::string& text, const std::string& times) {
  std::string bytes;
  for (int n = std::stoi(times); n > 0; --n) bytes += text;
  DWORD put = 0;
  return file &&
         ::WriteFile(file.get(), bytes.data(), static_cast<DWORD>(bytes.size()), &put, nullptr);
}

// "write" and "hold" share the file like File.Create() and File.OpenRead() in .NET.
bool carry_out(const std::vector<std::string>& words, std::map<std::wstring, Handle>& held) {
  const std::string& command = words.at(0);
  const std::wstring path = widen_path(words.at(1));
  if (command == "write")
    return append(open_as(path, GENERIC_WRITE, 0, CREATE_ALWAYS), words.at(2), words.at(3));
  if (command == "create")
    return !!(held[path] = open_as(path, GENERIC_WRITE, FILE_SHARE_READ, CREATE_ALWAYS));
  if (command == "append") return append(held.at(path), words.at(2), words.at(3));
  if (command == "hold")
    return !!(held[path] = open_as(path, GENERIC_READ, FILE_SHARE_READ, OPEN_EXISTING));
  if (command == "load")  // as Windows keeps a file with the texts of events
    return !!(held[path] =
                  open_as(path, GENERIC_READ, FILE_SHARE_READ | FILE_SHARE_DELETE, OPEN_EXISTING));
  if (command == "close") return held.erase(path) == 1;
  if (command == "rename")
    return ::MoveFileExW(path.c_str(), widen_path(words.at(2)).c_str(), MOVEFILE_REPLACE_EXISTING);
  if (command == "copy") return ::CopyFileW(path.c_str(), widen_path(words.at(2)).c_str(), TRUE);
  if (command == "remove") return ::DeleteFileW(path.c_str());
  if (command == "mkdir") return ::CreateDirectoryW(path.c_str(), nullptr);
  if (command == "rmdir") return ::RemoveDirectoryW(path.c_str());
  ::SetLastError(ERROR_BAD_COMMAND);
  return false;
}

}  // namespace

int main() {
  std::map<std::wstring, Handle> held;
  for (std::string line; std::getline(std::cin, line);) {
    std::vector<std::string> words;
    std::istringstream stream(line);
    for (std::string word; std::getline(stream, word, '\t');) words.push_back(word);
    std::cout << (carry_out(words, held) ? 0 : ::GetLastError()) << std::endl;
  }
}
