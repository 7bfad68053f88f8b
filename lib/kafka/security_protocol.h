// The security protocols of a listener (KIP-12, KIP-103).
#pragma once

#include <cstdint>

namespace dohle::kafka {

// The values are the ids that registration requests and metadata records carry.
enum class SecurityProtocol : int16_t { kPlaintext = 0, kSsl = 1, kSaslPlaintext = 2, kSaslSsl = 3 };

constexpr bool UsesTls(SecurityProtocol protocol) {
  return protocol == SecurityProtocol::kSsl || protocol == SecurityProtocol::kSaslSsl;
}
constexpr bool UsesSasl(SecurityProtocol protocol) {
  return protocol == SecurityProtocol::kSaslPlaintext || protocol == SecurityProtocol::kSaslSsl;
}

}  // namespace dohle::kafka
