#include "lib/base/utf16.h"

#include <bit>

namespace dohle {

uint32_t TakeCodePoint(std::string_view& text) {
  constexpr uint32_t kReplacement = 0xFFFD;
  const auto lead = static_cast<uint8_t>(text[0]);
  // The first byte of a sequence begins with as many ones as the sequence has bytes.
  const auto length = static_cast<size_t>(std::countl_one(lead));
  if (length < 2 || length > 4) {
    text.remove_prefix(1);
    return length == 0 ? lead : kReplacement;
  }
  uint32_t point = lead & (0x7Fu >> length);
  for (size_t i = 1; i < length; ++i) {
    if (i >= text.size() || (static_cast<uint8_t>(text[i]) & 0xC0u) != 0x80) {
      text.remove_prefix(i);
      return kReplacement;
    }
    point = (point << 6) | (static_cast<uint8_t>(text[i]) & 0x3Fu);
  }
  text.remove_prefix(length);
  return point > 0x10FFFF ? kReplacement : point;
}

}  // namespace dohle
