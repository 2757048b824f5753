#include "node/loop/service_manager.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string>

namespace syncline::service_manager_cases {
namespace {

// What a service manager that listens at `name` hears; its names may be files or, with '@' in
// front, abstract.
std::string heard_at(const std::string& name) {
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, name.data(), name.size());
  if (name.front() == '@') address.sun_path[0] = '\0';
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
  EXPECT_EQ(::bind(fd, reinterpret_cast<const sockaddr*>(&address), size), 0);
  ::setenv("NOTIFY_SOCKET", name.c_str(), 1);
  notify_ready();
  ::unsetenv("NOTIFY_SOCKET");
  std::string text(100, '\0');
  const ssize_t got = ::recv(fd, text.data(), text.size(), 0);
  text.resize(got < 0 ? 0 : static_cast<std::size_t>(got));
  ::close(fd);
  return text;
}

TEST(ServiceManager, IsNotifiedWhenTheNodeIsReady) {
  const std::string name = "syncline-notify-" + std::to_string(::getpid());
  const std::string path = std::filesystem::temp_directory_path() / name;
  EXPECT_EQ(heard_at(path), "READY=1");
  EXPECT_EQ(heard_at("@" + name), "READY=1");
  std::filesystem::remove(path);
}

TEST(ServiceManager, AMissingOrInvalidSocketIsHarmless) {
  ::unsetenv("NOTIFY_SOCKET");
  notify_ready();
  ::setenv("NOTIFY_SOCKET", std::string(1000, 'x').c_str(), 1);
  notify_ready();
  ::unsetenv("NOTIFY_SOCKET");
}

}  // namespace
}  // namespace syncline::service_manager_cases
