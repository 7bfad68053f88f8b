// Parses integers strictly. See java_text.h for the more lenient syntax of settings.
#pragma once

#include <charconv>
#include <optional>
#include <string_view>

namespace dohle {

// Returns the integer in `text`, or nothing if `text` contains anything else or the number does not fit into
// T. Spaces and a plus sign are not allowed. The function is pure.
template <typename T>
std::optional<T> ParseNumber(std::string_view text, int base = 10) {
  T value{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

}  // namespace dohle
