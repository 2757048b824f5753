#pragma once
#include <uv.h>

#include <span>

// The calls on TCP sockets that differ between Linux and Windows. Thread-safe.
namespace syncline::tcp {

using Socket = uv_os_sock_t;
inline constexpr Socket kNoSocket = static_cast<Socket>(-1);

// Returns a socket for bind(), or kNoSocket. A restarted node can have its port at once, and no
// other program can share the port.
Socket open_listener(int family);
// Returns a non-blocking socket, or kNoSocket. Blocks until a client or wake_acceptor() comes.
// May also give up after a moment, with UV_EAGAIN.
Socket accept(Socket listener);
void wake_acceptor(Socket listener);

enum class Ready { to_read, to_write };
// Returns false when the time is over.
bool wait(Socket socket, Ready wanted, int timeout_ms);
// Return the number of bytes, or -1.
ssize_t receive(Socket socket, std::span<char> into);
ssize_t send(Socket socket, std::span<const char> bytes);
void close(Socket socket);

// Returns the error of this thread's last call as a UV_E* number, or 0.
int last_error();

}  // namespace syncline::tcp
