// Converts IP addresses between text and bytes in network order, the form that Kafka's Envelope request and
// Java's InetAddress use. The functions are pure and do not resolve names.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "lib/base/status.h"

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

// Returns the 4 bytes of the IPv4 address if `bytes` is an IPv4-mapped IPv6 address, and otherwise `bytes`.
std::string_view WithoutIpv4Mapping(std::string_view bytes);

// A range of addresses in CIDR notation, such as "10.0.0.0/8" or "2001:db8::/32", as ACLs use it (KIP-1276).
class AddressRange {
 public:
  // Ignores the bits after the prefix. Returns kInvalidArgument with Apache Kafka's message for any other
  // notation, and for a range of IPv4-mapped addresses.
  static StatusOr<AddressRange> Parse(std::string_view text);

  // `bytes` is a result of AddressBytes(). A range contains only addresses of its own family, and an IPv4-mapped
  // address counts as an IPv4 address.
  bool Contains(std::string_view bytes) const;

 private:
  AddressRange(std::string bytes, size_t prefix_bits) : bytes_(std::move(bytes)), prefix_bits_(prefix_bits) {}

  std::string bytes_;
  size_t prefix_bits_;
};

}  // namespace dohle::env
