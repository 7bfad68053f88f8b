// Parses the entries of `match`, which selects the clients of a client metrics subscription (KIP-714). The
// function is pure and may be called on any thread.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "lib/base/java_text.h"

namespace dohle::server {

inline constexpr std::array<std::string_view, 6> kClientAttributes = {
    "client_instance_id",    "client_id",         "client_software_name", "client_software_version",
    "client_source_address", "client_source_port"};

struct ClientSelector {
  size_t attribute = 0;         // An index into kClientAttributes.
  std::string_view expression;  // A regular expression that has not been checked. It points into the entry.
};

// Returns nothing unless `entry` has the form ATTRIBUTE=EXPRESSION, with a known attribute and only one "=".
inline std::optional<ClientSelector> ParseClientSelector(std::string_view entry) {
  if (std::ranges::count(entry, '=') != 1 || entry.ends_with('=')) return std::nullopt;
  const size_t equals = entry.find('=');
  const auto found = std::ranges::find(kClientAttributes, JavaTrim(entry.substr(0, equals)));
  if (found == kClientAttributes.end()) return std::nullopt;
  return ClientSelector{static_cast<size_t>(found - kClientAttributes.begin()),
                        JavaTrim(entry.substr(equals + 1))};
}

}  // namespace dohle::server
