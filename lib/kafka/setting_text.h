// Stores a generated message in a setting of the metadata. The text is the version and the message in unpadded
// base64url, so Apache Kafka's nodes and tools carry it unchanged. The functions are pure.
#pragma once

#include <string>
#include <string_view>

#include "absl/strings/escaping.h"

namespace dohle::kafka {

// Converts the result of EncodeVersionPrefixed() to the value of a setting.
inline std::string ToSettingText(const std::string& bytes) { return absl::WebSafeBase64Escape(bytes); }

// Reverses ToSettingText(). If `text` is malformed, it returns an empty string, which no message decodes from.
inline std::string FromSettingText(std::string_view text) {
  std::string bytes;
  return absl::WebSafeBase64Unescape({text.data(), text.size()}, &bytes) ? bytes : std::string();
}

}  // namespace dohle::kafka
