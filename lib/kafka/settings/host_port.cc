#include "lib/kafka/settings/host_port.h"

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "lib/base/java_text.h"

namespace dohle::kafka {
namespace {

bool IsAlphanumericOr(std::string_view text, std::string_view others) {
  return std::all_of(text.begin(), text.end(), [&](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || others.find(c) != std::string_view::npos;
  });
}

}  // namespace

std::optional<env::Endpoint> ParseHostPort(std::string_view text) {
  if (const size_t scheme = text.find("://"); scheme != std::string_view::npos) {
    if (!IsAlphanumericOr(text.substr(0, scheme), "-%._")) return std::nullopt;
    text.remove_prefix(scheme + 3);
  }
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[')) host.remove_prefix(1);
  if (host.ends_with(']')) host.remove_suffix(1);
  const std::string_view digits = text.substr(colon + 1);
  const std::optional<int32_t> port = ParseJavaInt(digits);
  if (!IsAlphanumericOr(host, "-%._:") || !IsAlphanumericOr(digits, "") || !port || *port > UINT16_MAX) {
    return std::nullopt;
  }
  return env::Endpoint{std::string(host), static_cast<uint16_t>(*port)};
}

}  // namespace dohle::kafka
