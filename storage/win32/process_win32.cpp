#include "storage/win32/process.h"

#include "storage/win32/system_win32.h"

#include <fcntl.h>
#include <io.h>
#include <shellapi.h>

#include <cstdio>
#include <cstdlib>
#include <vector>

namespace syncline {

static void prepare_console() {
  static const UINT code_page = ::GetConsoleOutputCP();
  if (::SetConsoleOutputCP(CP_UTF8)) std::atexit([] { ::SetConsoleOutputCP(code_page); });
  const HANDLE output = ::GetStdHandle(STD_OUTPUT_HANDLE);
  if (DWORD mode = 0; ::GetConsoleMode(output, &mode))
    ::SetConsoleMode(output, mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING);
  for (std::FILE* stream : {stdout, stderr}) ::_setmode(::_fileno(stream), _O_BINARY);
  std::setvbuf(stderr, nullptr, _IONBF, 0);
}

void prepare_process(int& argc, char**& argv) {
  ::SetDefaultDllDirectories(LOAD_LIBRARY_SEARCH_SYSTEM32);
  WSADATA sockets;
  ::WSAStartup(MAKEWORD(2, 2), &sockets);
  prepare_console();

  static std::vector<std::string> words;
  static std::vector<char*> pointers;
  wchar_t** wide = ::CommandLineToArgvW(::GetCommandLineW(), &argc);
  if (!wide) std::abort();
  for (const wchar_t* word : std::span(wide, argc)) words.push_back(win32::narrow(word));
  ::LocalFree(wide);
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  argv = pointers.data();
}

}  // namespace syncline
