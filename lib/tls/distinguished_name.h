// Formats X.500 names like Java's X500Principal.getName(), which Apache Kafka uses for the principal of a
// client certificate. That form follows RFC 2253, but it differs from OpenSSL's form of the same RFC.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/status.h"

namespace dohle::tls {

// Returns the text of the DER-encoded name `der`, such as "CN=alice,O=Example", or kInvalidArgument if the
// encoding is invalid. The function may be called on any thread.
StatusOr<std::string> JavaDistinguishedName(std::string_view der);

}  // namespace dohle::tls
