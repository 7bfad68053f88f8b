// A Context holds the certificates and the rules with which TLS connections are made, as a server or as a
// client. To replace a certificate, create a new Context. Existing connections keep the old one.
//
// Sessions are never resumed, so every connection is checked against the current trusted certificates.
// Renegotiation and compression are disabled.
//
// A Context is immutable, and may be used on any thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "lib/tls/key_store.h"

struct ssl_ctx_st;

namespace dohle::tls {

// Whether a server asks for a certificate. A certificate that a client presents must always be trusted.
enum class ClientAuth { kNone, kRequested, kRequired };

struct ContextOptions {
  // The key and the chain that are presented to peers. A server must have them.
  std::optional<Identity> identity;
  // The DER-encoded certificates at which the chain of a peer may end. As in Java, they need not be
  // self-signed.
  std::vector<std::string> trusted;
  // If true, the certificate authorities of the operating system are trusted too.
  bool trust_system = false;
  ClientAuth client_auth = ClientAuth::kNone;
  // If true, a client checks that the server's certificate names the host to which it connects (RFC 6125).
  bool verify_host_name = true;
  bool tls12 = true;
  bool tls13 = true;
  // The IANA names of the allowed cipher suites, in order of preference. If the list is empty, the suites
  // with forward secrecy and authenticated encryption are allowed.
  std::vector<std::string> cipher_suites;
  // If true, a server lets the kernel encrypt what it sends if the connection supports that.
  bool kernel_offload = false;
};

class Context {
 public:
  // Returns kInvalidArgument if the key does not belong to the certificate, if either is invalid or too weak,
  // or if no protocol version or cipher suite is usable. The call takes milliseconds, and may read the
  // system's certificates from the disk.
  static StatusOr<std::shared_ptr<const Context>> Create(const ContextOptions& options);

  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;
  ~Context();

  // Returns OpenSSL's object, which this Context owns.
  ssl_ctx_st* native() const { return native_; }
  ClientAuth client_auth() const { return client_auth_; }
  bool verify_host_name() const { return verify_host_name_; }

 private:
  explicit Context(const ContextOptions& options);

  ssl_ctx_st* const native_;
  const ClientAuth client_auth_;
  const bool verify_host_name_;
};

}  // namespace dohle::tls
