#include "lib/base/utf16.h"

namespace dohle {

uint32_t TakeCodePoint(std::string_view& text) {
  constexpr uint32_t kReplacement = 0xFFFD;
  const auto lead = static_cast<uint8_t>(text[0]);
  size_t length = 1;
  uint32_t point = lead;
  if (lead >= 0xF0 && lead < 0xF8) {
    length = 4;
    point = lead & 0x07u;
  } else if (lead >= 0xE0 && lead < 0xF0) {
    length = 3;
    point = lead & 0x0Fu;
  } else if (lead >= 0xC0 && lead < 0xE0) {
    length = 2;
    point = lead & 0x1Fu;
  } else if (lead >= 0x80) {
    text.remove_prefix(1);
    return kReplacement;
  }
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
