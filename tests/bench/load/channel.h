// A connection of the load generator to a loopback port, with or without TLS. It is not thread-safe.
//
// A TLS channel offers only TLS 1.3 with TLS_AES_256_GCM_SHA384 and X25519, so that all servers do the same work.
// It neither verifies the server's certificate nor resumes sessions.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

struct ssl_st;

namespace dohle::bench {

class Channel {
 public:
  // Connects, and blocks until the handshake has finished. Calls Die() if either fails.
  Channel(int port, bool tls);
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;
  ~Channel();

  // Returns the socket, which blocks until the caller changes that.
  int fd() const { return fd_; }

  // These functions return the number of bytes that were transferred, or nullopt if the socket would block.
  // After a Send() that would block, the next one must pass the same bytes. Both call Die() if the connection
  // has ended.
  std::optional<size_t> Send(std::string_view bytes);
  std::optional<size_t> Receive(char* buffer, size_t size);

 private:
  std::optional<size_t> TlsResult(int result);

  const int fd_;
  ssl_st* ssl_ = nullptr;  // It is null without TLS.
};

}  // namespace dohle::bench
