// Limits the principals that TLS and SASL may establish. A certificate, a token, a Kerberos ticket or a mapping
// rule can produce a name of any length, but envelopes, ACLs and metadata records hold it in a Kafka string.
#pragma once

#include "lib/base/status.h"
#include "lib/kafka/principal.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

// Returns kUnauthenticated if a connection must not get `principal`. The function is pure.
inline Status CheckPrincipalLength(const kafka::Principal& principal) {
  const size_t bytes = principal.ToString().size();
  if (bytes <= kafka::kMaxStringBytes) return OkStatus();
  return MakeStatus(StatusCode::kUnauthenticated, "The principal has {} bytes, but the limit is {}.", bytes,
                    kafka::kMaxStringBytes);
}

}  // namespace dohle::server
