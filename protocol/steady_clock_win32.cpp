// conda-forge's libstdc++ for Windows answers steady_clock::now() from the wall clock, so every
// timeout would move when the clock is set. The linker sends those calls here instead; see
// scripts/cmake/SynclineSteadyClock.cmake.
#include <windows.h>

#include <chrono>

namespace syncline {

// Returns the time since the machine was started. Thread-safe.
std::chrono::steady_clock::time_point steady_now() noexcept asm("__wrap_" SYNCLINE_STEADY_NOW);

std::chrono::steady_clock::time_point steady_now() noexcept {
  LARGE_INTEGER ticks{}, per_second{};
  QueryPerformanceCounter(&ticks);
  QueryPerformanceFrequency(&per_second);
  const std::chrono::seconds whole{ticks.QuadPart / per_second.QuadPart};
  const std::chrono::nanoseconds rest{ticks.QuadPart % per_second.QuadPart * std::nano::den /
                                      per_second.QuadPart};
  return std::chrono::steady_clock::time_point(whole + rest);
}

}  // namespace syncline
