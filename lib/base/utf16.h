// Converts UTF-8 to the UTF-16 code units of a Java string, for the hashes that must equal Apache Kafka's.
// The functions are pure. Malformed bytes count as U+FFFD.
#pragma once

#include <cstdint>
#include <string_view>

namespace dohle {

// Removes one code point from the front of `text`, which must not be empty, and returns it.
uint32_t TakeCodePoint(std::string_view& text);

// Calls `visit` with each code unit of `utf8` as a char16_t.
template <typename Visit>
void ForEachUtf16Unit(std::string_view utf8, Visit visit) {
  while (!utf8.empty()) {
    const uint32_t point = TakeCodePoint(utf8);
    if (point < 0x10000) {
      visit(static_cast<char16_t>(point));
    } else {
      visit(static_cast<char16_t>(0xD800 + ((point - 0x10000) >> 10)));
      visit(static_cast<char16_t>(0xDC00 + ((point - 0x10000) & 0x3FF)));
    }
  }
}

}  // namespace dohle
