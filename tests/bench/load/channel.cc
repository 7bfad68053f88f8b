#include "tests/bench/load/channel.h"

#include <fmt/core.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "tests/bench/load/client.h"

namespace dohle::bench {
namespace {

SSL_CTX* NewClientContext() {
  SSL_CTX* context = SSL_CTX_new(TLS_client_method());
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  SSL_CTX_set_ciphersuites(context, "TLS_AES_256_GCM_SHA384");
  SSL_CTX_set1_groups_list(context, "X25519");
  SSL_CTX_set_read_ahead(context, 1);
  return context;
}

std::optional<size_t> SocketResult(ssize_t result) {
  if (result > 0) return static_cast<size_t>(result);
  if (result == 0) Die("the server closed the connection");
  if (errno != EAGAIN) Die(fmt::format("the connection failed: {}", strerror(errno)));
  return std::nullopt;
}

}  // namespace

Channel::Channel(int port, bool tls) : fd_(Connect(port)) {
  if (fd_ < 0) Die(fmt::format("cannot connect to port {}", port));
  if (!tls) return;
  static SSL_CTX* const context = NewClientContext();
  ssl_ = SSL_new(context);
  SSL_set_fd(ssl_, fd_);
  if (SSL_connect(ssl_) != 1) Die(fmt::format("the TLS handshake with port {} failed", port));
}

Channel::~Channel() {
  SSL_free(ssl_);
  close(fd_);
}

std::optional<size_t> Channel::Send(std::string_view bytes) {
  if (ssl_ == nullptr) return SocketResult(send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL));
  return TlsResult(SSL_write(ssl_, bytes.data(), static_cast<int>(bytes.size())));
}

std::optional<size_t> Channel::Receive(char* buffer, size_t size) {
  if (ssl_ == nullptr) return SocketResult(recv(fd_, buffer, size, 0));
  return TlsResult(SSL_read(ssl_, buffer, static_cast<int>(size)));
}

std::optional<size_t> Channel::TlsResult(int result) {
  if (result > 0) return static_cast<size_t>(result);
  const int error = SSL_get_error(ssl_, result);
  if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) Die("the TLS connection failed");
  return std::nullopt;
}

}  // namespace dohle::bench
