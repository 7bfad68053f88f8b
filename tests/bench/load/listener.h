// The socket and file operations that the bare loops share. All functions call Die() if they fail, and the
// caller owns the descriptors that they return.
#pragma once

#include <cstdint>
#include <string>

namespace dohle::bench {

// Listens on a loopback port, or on a free one if `port` is 0. Prints {"port": N} to standard output.
int Listen(int port);
// Returns a new non-blocking connection with TCP_NODELAY, or -1 if the client has already given up.
int AcceptConnection(int listener);
// Adds `fd` to an epoll instance, which reports it in the field data.fd.
void Watch(int epoll, int fd, uint32_t events);
// Creates or truncates a file, and opens it for reading and writing.
int CreateFile(const std::string& path);

}  // namespace dohle::bench
