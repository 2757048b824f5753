#pragma once
#include <cstdint>
#include <expected>
#include <string>
#include <utility>

namespace syncline {

// An expected failure. `message` is one line for an administrator: what, where, and what to do.
struct Error {
  enum class Code {
    refused,      // forbidden: wrong key, expired token, folder of another cluster
    invalid,      // malformed input
    not_found,    // no such path, conflict, member
    exists,       // something is already there
    busy,         // open for writing, or changed meanwhile; try again later
    full,         // no space, or a bound reached
    unsupported,  // beyond this release, platform or file system
    io,           // the operating system failed
    timed_out,
  };
  // What is to blame for an error, if that calls for advice of its own.
  enum class Cause { other, read_only, permission, device, private_directory, quota };
  Code code = Code::io;
  std::string message;
  Cause cause = Cause::other;
  // If not 0, `message` leads up to this time (ms since 1970), which the client adds in its zone.
  std::uint64_t time_ms = 0;
};

template <class T>
using Result = std::expected<T, Error>;
using Status = Result<void>;

inline std::unexpected<Error> fail(Error::Code code, std::string message,
                                   Error::Cause cause = Error::Cause::other) {
  return std::unexpected<Error>(Error{code, std::move(message), cause});
}

}  // namespace syncline
