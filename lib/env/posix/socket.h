// Socket helpers for the POSIX connection, listener and transport.
#pragma once

#include <sys/socket.h>

#include <functional>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/posix/unique_fd.h"
#include "lib/env/transport.h"

namespace dohle::env {

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t length = 0;

  int family() const { return storage.ss_family; }
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
  uint16_t port() const;
};

// Returns the numeric form of `address`. An IPv4-mapped IPv6 address is returned as an IPv4 address.
Endpoint ToEndpoint(const SocketAddress& address);

// Parses a numeric address without a name lookup. Returns an empty list if the host is empty or is a name.
std::vector<SocketAddress> ParseNumeric(const Endpoint& endpoint);
// Resolves the host with the system resolver, which blocks. Returns kUnavailable if the name cannot be
// resolved.
StatusOr<std::vector<SocketAddress>> Resolve(const Endpoint& endpoint);
using Resolver = std::function<StatusOr<std::vector<SocketAddress>>(const Endpoint&)>;

// Opens a non-blocking, close-on-exec TCP socket. On failure, the result is invalid and errno is set.
UniqueFd OpenStream(int family);
void SetNoDelay(int fd);
// Enables TCP keepalive, so that the kernel detects a vanished peer, by default after two hours.
void SetKeepAlive(int fd);

// Opens a listening socket on `endpoint`. The hosts "", "0.0.0.0" and "::" mean all IPv4 and IPv6 addresses.
// If a name resolves to several addresses, the first one that can be bound is used, and IPv4 is tried first.
StatusOr<UniqueFd> OpenListener(const Endpoint& endpoint, const Resolver& resolve = Resolve);
uint16_t LocalPort(int fd);

}  // namespace dohle::env
