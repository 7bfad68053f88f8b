#include "lib/env/address_bytes.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "lib/base/check.h"
#include "lib/base/java_text.h"
#include "lib/base/parse_number.h"

namespace dohle::env {
namespace {

constexpr size_t kVersion4Bytes = 4;
constexpr size_t kVersion6Bytes = 16;

std::optional<unsigned> Number(std::string_view text, int base, unsigned max) {
  const std::optional<unsigned> number = ParseNumber<unsigned>(text, base);
  return number && *number <= max ? number : std::nullopt;
}

// Parses an address such as "1.2.3.4" and appends it to `bytes`.
bool AddVersion4(std::string_view text, std::string* bytes) {
  for (size_t i = 0; i < kVersion4Bytes; ++i) {
    const size_t dot = i + 1 < kVersion4Bytes ? text.find('.') : text.size();
    if (dot == std::string_view::npos) return false;
    const auto part = Number(text.substr(0, dot), 10, 255);
    if (!part) return false;
    bytes->push_back(static_cast<char>(*part));
    text.remove_prefix(std::min(text.size(), dot + 1));
  }
  return true;
}

// Parses IPv6 groups that contain no "::", such as "a:b:1.2.3.4", and appends them to `bytes`.
bool AddGroups(std::string_view text, std::string* bytes) {
  while (!text.empty()) {
    const size_t colon = text.find(':');
    const std::string_view group = text.substr(0, colon);
    if (colon == std::string_view::npos && group.find('.') != std::string_view::npos) {
      return AddVersion4(group, bytes);
    }
    const auto number = Number(group, 16, 0xffff);
    if (!number) return false;
    bytes->push_back(static_cast<char>(*number >> 8));
    bytes->push_back(static_cast<char>(*number & 0xff));
    if (colon == std::string_view::npos) return true;
    text.remove_prefix(colon + 1);
    if (text.empty()) return false;
  }
  return true;
}

std::optional<std::string> Version6(std::string_view host) {
  host = host.substr(0, host.find('%'));  // The zone id is not part of the address.
  const size_t gap = host.find("::");
  std::string head;
  std::string tail;
  if (!AddGroups(host.substr(0, gap), &head)) return std::nullopt;
  if (gap == std::string_view::npos) {
    if (head.size() != kVersion6Bytes) return std::nullopt;
    return head;
  }
  if (!AddGroups(host.substr(gap + 2), &tail)) return std::nullopt;
  if (head.size() + tail.size() > kVersion6Bytes - 2) return std::nullopt;
  return head + std::string(kVersion6Bytes - head.size() - tail.size(), '\0') + tail;
}

// Checks that `text` has the form "1.2.3.4/5" with small enough numbers.
Status CheckVersion4Range(std::string_view text) {
  std::vector<unsigned> numbers;
  std::string_view rest = text;
  for (const char separator : {'.', '.', '.', '/', '\0'}) {
    const size_t digits = separator == '\0' ? rest.size() : rest.find(separator);
    const auto number =
        digits <= (separator == '\0' ? 2 : 3) ? Number(rest.substr(0, digits), 10, 999) : std::nullopt;
    if (!number) return InvalidArgumentError("Could not parse [{}]", text);
    numbers.push_back(*number);
    rest.remove_prefix(std::min(rest.size(), digits + 1));
  }
  for (size_t i = 0; i < numbers.size(); ++i) {
    const unsigned max = i < kVersion4Bytes ? 255 : 32;
    if (numbers[i] > max) return InvalidArgumentError("Value [{}] not in range [0,{}]", numbers[i], max);
  }
  return OkStatus();
}

}  // namespace

std::string AddressBytes(std::string_view host) {
  if (host.find(':') != std::string_view::npos) {
    if (auto bytes = Version6(host)) return *bytes;
  }
  std::string bytes;
  if (AddVersion4(host, &bytes)) return bytes;
  return std::string(kVersion4Bytes, '\0');
}

bool IsPlainAddress(std::string_view host) {
  if (host.find(':') != std::string_view::npos) {
    constexpr std::string_view kLongestAddress = "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff";
    // An IPv4 address at the end is rare, and it is not worth checking its spelling.
    return host.size() <= kLongestAddress.size() && host.find_first_of("%.") == std::string_view::npos &&
           Version6(host).has_value();
  }
  return HostOfAddressBytes(AddressBytes(host)) == host;
}

std::string HostOfAddressBytes(std::string_view bytes) {
  const auto at = [&](size_t i) { return static_cast<unsigned>(static_cast<unsigned char>(bytes[i])); };
  if (bytes.size() == kVersion4Bytes) return fmt::format("{}.{}.{}.{}", at(0), at(1), at(2), at(3));
  if (bytes.size() != kVersion6Bytes) return "";
  std::string host;
  for (size_t i = 0; i < kVersion6Bytes; i += 2) {
    host += fmt::format("{}{:x}", i == 0 ? "" : ":", at(i) << 8 | at(i + 1));
  }
  return host;
}

std::string_view WithoutIpv4Mapping(std::string_view bytes) {
  constexpr std::string_view kPrefix("\0\0\0\0\0\0\0\0\0\0\xff\xff", kVersion6Bytes - kVersion4Bytes);
  return bytes.size() == kVersion6Bytes && bytes.starts_with(kPrefix) ? bytes.substr(kPrefix.size()) : bytes;
}

StatusOr<AddressRange> AddressRange::Parse(std::string_view text) {
  const size_t slash = text.find('/');
  const std::string_view address = text.substr(0, slash);
  const std::optional<int32_t> bits =
      slash == std::string_view::npos ? std::nullopt : ParseJavaInt(text.substr(slash + 1));
  if (text.find(':') == std::string_view::npos) {
    DOHLE_RETURN_IF_ERROR(CheckVersion4Range(text));
    DOHLE_CHECK(bits.has_value());
    return AddressRange(AddressBytes(address), static_cast<size_t>(*bits));
  }
  if (!bits) return InvalidArgumentError("Could not parse [{}] - invalid prefix length", text);
  if (*bits < 0 || *bits > 128)
    return InvalidArgumentError("Could not parse [{}] - prefix length must be between 0 and 128", text);
  const bool in_brackets = address.starts_with('[') && address.ends_with(']');
  std::optional<std::string> bytes = Version6(in_brackets ? address.substr(1, address.size() - 2) : address);
  if (!bytes) return InvalidArgumentError("Could not parse [{}]", address);
  if (WithoutIpv4Mapping(*bytes).size() != kVersion6Bytes)
    return InvalidArgumentError("Could not parse [{}] - not an IPv6 address", address);
  return AddressRange(*std::move(bytes), static_cast<size_t>(*bits));
}

bool AddressRange::Contains(std::string_view bytes) const {
  bytes = WithoutIpv4Mapping(bytes);
  const size_t whole_bytes = prefix_bits_ / 8, extra_bits = prefix_bits_ % 8;
  if (bytes.size() != bytes_.size() || bytes.compare(0, whole_bytes, bytes_, 0, whole_bytes) != 0)
    return false;
  return extra_bits == 0 ||
         static_cast<unsigned char>(bytes[whole_bytes] ^ bytes_[whole_bytes]) >> (8 - extra_bits) == 0;
}

}  // namespace dohle::env
