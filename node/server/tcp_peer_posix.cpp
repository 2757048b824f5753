#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <sys/socket.h>

#include "node/server/tcp_peer.h"
#include "storage/disk/file_posix.h"

namespace syncline {

// See sock_diag(7). The kernel answers before send() returns.
std::optional<std::uint32_t> tcp_client_user(const TcpEndpoint& client, const TcpEndpoint& server) {
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } query{};
  query.header.nlmsg_len = sizeof query;
  query.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  query.header.nlmsg_flags = NLM_F_REQUEST;
  query.body.sdiag_family = client.ip.find(':') == std::string::npos ? AF_INET : AF_INET6;
  query.body.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& id = query.body.id;
  id.idiag_sport = htons(static_cast<std::uint16_t>(client.port));
  id.idiag_dport = htons(static_cast<std::uint16_t>(server.port));
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  if (::inet_pton(query.body.sdiag_family, client.ip.c_str(), id.idiag_src) != 1 ||
      ::inet_pton(query.body.sdiag_family, server.ip.c_str(), id.idiag_dst) != 1)
    return std::nullopt;

  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } answer{};
  const posix::Fd kernel(::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
  if (!kernel.valid() || ::send(kernel.get(), &query, sizeof query, 0) < 0 ||
      ::recv(kernel.get(), &answer, sizeof answer, MSG_DONTWAIT) != sizeof answer ||
      answer.header.nlmsg_type != SOCK_DIAG_BY_FAMILY)
    return std::nullopt;
  // A closed socket has no inode and is reported as root's. Without a connection, the kernel
  // reports whoever listens on the client's port.
  if (answer.body.idiag_inode == 0 || answer.body.id.idiag_dport != id.idiag_dport)
    return std::nullopt;
  return answer.body.idiag_uid;
}

}  // namespace syncline
