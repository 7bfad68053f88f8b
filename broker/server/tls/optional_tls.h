// Lets a TLS listener also serve plaintext on the same port (dohle.ssl.mode), so that a running cluster can
// switch between the two.
//
// The first byte of a connection decides. A TLS handshake starts with 0x16. A Kafka request that started with
// this byte would have more than 350 MiB, which no client sends as its first request.
#pragma once

#include "broker/server/network/secure_stream.h"

namespace dohle::server {

// Returns a factory whose streams use `secure` if the client starts a TLS handshake. Other clients are served
// in plaintext as User:ANONYMOUS. A client that sends nothing is disconnected after kHandshakeTimeout.
SecureStreamFactory WithOptionalTls(SecureStreamFactory secure);

}  // namespace dohle::server
