// Private helpers that admin.cc and cluster_admin.cc share.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "lib/kafka/text.h"

namespace dohle::kafka::client {

// The timeout in requests to the controller. It is shorter than a connection's default request timeout.
inline constexpr int32_t kControllerTimeoutMs = 20'000;

// Returns the text, or an empty view if it is null.
inline std::string_view View(const std::optional<Text>& text) {
  return text ? text->view() : std::string_view();
}

}  // namespace dohle::kafka::client
