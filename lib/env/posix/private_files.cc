#include "lib/env/posix/private_files.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/env/posix/unique_fd.h"

namespace dohle::env {

void CreateFilesPrivately() { ::umask(S_IRWXG | S_IRWXO); }

bool BelongsToAnotherUser(const std::string& path) {
  struct stat found = {};
  if (::lstat(path.c_str(), &found) == 0 && found.st_uid != ::geteuid()) return true;
  return ::stat(path.c_str(), &found) == 0 && found.st_uid != ::geteuid();
}

bool IsOwnUsersConnection(const Endpoint& client, const Endpoint& server) {
  struct {
    nlmsghdr header;
    inet_diag_req_v2 query;
  } request = {};
  request.header.nlmsg_len = sizeof(request);
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.query.sdiag_family = AF_INET;
  request.query.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& id = request.query.id;
  id.idiag_sport = htons(client.port);
  id.idiag_dport = htons(server.port);
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  if (::inet_pton(AF_INET, client.host.c_str(), id.idiag_src) != 1 ||
      ::inet_pton(AF_INET, server.host.c_str(), id.idiag_dst) != 1)
    return false;
  struct {
    nlmsghdr header;
    inet_diag_msg found;
  } response = {};
  // The kernel responds during send(). It discards the attributes that do not fit into `response`.
  const UniqueFd kernel(::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG));
  if (!kernel.valid() || ::send(kernel.get(), &request, sizeof(request), 0) < 0 ||
      ::recv(kernel.get(), &response, sizeof(response), 0) != static_cast<ssize_t>(sizeof(response)))
    return false;
  // The lookup falls back to a listener on the client's port, and a closed socket seems to belong to root.
  return response.header.nlmsg_type == SOCK_DIAG_BY_FAMILY && response.found.idiag_state != TCP_LISTEN &&
         response.found.idiag_inode != 0 && response.found.idiag_uid == ::geteuid();
}

}  // namespace dohle::env
