#pragma once
#include <uv.h>

#include <string>

#include "protocol/error.h"

// The control socket: a Unix socket at `path`, or on Windows a pipe whose name is in that file.
namespace syncline {

// Binds `pipe`, which only the node's user and administrators can then use. Fails with
// Error::refused if the path is too long for a socket (107 bytes on Linux).
Status bind_private_socket(uv_pipe_t& pipe, const std::string& path);
void remove_socket(const std::string& path);  // on Linux, leaves other kinds of file alone

}  // namespace syncline
