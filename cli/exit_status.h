#pragma once

namespace syncline {

inline constexpr int kDone = 0;
inline constexpr int kFailed = 1;  // or refused; with one line on standard error
inline constexpr int kUsageError = 2;
inline constexpr int kTimedOut = 3;

// `status --check` follows the convention of Nagios plugins instead.
inline constexpr int kCheckOk = 0;
inline constexpr int kCheckWarning = 1;
inline constexpr int kCheckCritical = 2;
inline constexpr int kCheckUnknown = 3;  // the check itself has failed

}  // namespace syncline
