// Converts IP addresses between text and bytes in network order, the form that Kafka's Envelope request and
// Java's InetAddress use. The functions are pure and do not resolve names.
#pragma once

#include <string>
#include <string_view>

namespace dohle::env {

// Returns 4 bytes for an IPv4 address such as "127.0.0.1", and 16 bytes for an IPv6 address such as "::1" or
// "::ffff:1.2.3.4". Returns the bytes of 0.0.0.0 if `host` is not a numeric address.
std::string AddressBytes(std::string_view host);

// Formats an address as Java does, for example "127.0.0.1" or "0:0:0:0:0:0:0:1". Returns an empty string if
// `bytes` has neither 4 nor 16 bytes.
std::string HostOfAddressBytes(std::string_view bytes);

// Returns whether `host` is an IPv4 address without leading zeros, or a hexadecimal IPv6 address without a
// zone. Java understands such an address without a name lookup.
bool IsPlainAddress(std::string_view host);

}  // namespace dohle::env
