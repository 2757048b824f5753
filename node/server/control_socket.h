#pragma once
#include <string>

#include "protocol/error.h"

// Platform-specific helpers for the control socket's file.
namespace syncline {

// Returns Error::refused if the path is too long for a socket (107 bytes on Linux). libuv 1.44
// would truncate it silently.
Status check_socket_path(const std::string& path);
Status make_socket_private(const std::string& path);  // sets mode 0600
void remove_socket(const std::string& path);          // leaves other kinds of file alone

}  // namespace syncline
