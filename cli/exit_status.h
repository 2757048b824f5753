#pragma once

namespace syncline {

inline constexpr int kDone = 0;
inline constexpr int kFailed = 1;  // or refused; with one line on standard error
inline constexpr int kUsageError = 2;
inline constexpr int kTimedOut = 3;

}  // namespace syncline
