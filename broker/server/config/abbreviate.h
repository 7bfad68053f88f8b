// Limits the size of untrusted text that is quoted in an error message or in the log.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace dohle::server {

// This is far below the 32,767 bytes that a string of the Kafka protocol can hold.
inline constexpr size_t kMaxQuotedBytes = 1024;

// Returns `text` if it has at most kMaxQuotedBytes, and otherwise its beginning followed by "...". It does
// not split a UTF-8 character. May be called on any thread.
inline std::string Abbreviate(std::string_view text) {
  if (text.size() <= kMaxQuotedBytes) return std::string(text);
  size_t size = kMaxQuotedBytes;
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0) == 0x80) --size;
  return std::string(text.substr(0, size)) + "...";
}

}  // namespace dohle::server
