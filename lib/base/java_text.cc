#include "lib/base/java_text.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdlib>
#include <limits>
#include <string>

#include "lib/base/parse_number.h"
#include "lib/base/utf16.h"

namespace dohle {
namespace {

constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::string_view kHexadecimalDigits = "0123456789abcdefABCDEF";

// The digit zero of each script in Unicode's basic plane. The digits one to nine follow it.
constexpr uint32_t kUnicodeZeros[] = {
    0x0030, 0x0660, 0x06f0, 0x07c0, 0x0966, 0x09e6, 0x0a66, 0x0ae6, 0x0b66, 0x0be6, 0x0c66, 0x0ce6, 0x0d66,
    0x0de6, 0x0e50, 0x0ed0, 0x0f20, 0x1040, 0x1090, 0x17e0, 0x1810, 0x1946, 0x19d0, 0x1a80, 0x1a90, 0x1b50,
    0x1bb0, 0x1c40, 0x1c50, 0xa620, 0xa8d0, 0xa900, 0xa9d0, 0xa9f0, 0xaa50, 0xabf0, 0xff10};

// Removes one character from `text`, which must not be empty, and returns its value if it is a digit.
std::optional<char> TakeUnicodeDigit(std::string_view& text) {
  const uint32_t code = TakeCodePoint(text);
  for (const uint32_t zero : kUnicodeZeros) {
    if (code >= zero && code <= zero + 9) return static_cast<char>('0' + (code - zero));
  }
  return std::nullopt;
}

// Removes the first character of `text` if it is one of `characters`, and returns whether it did.
bool TakeOneOf(std::string_view& text, std::string_view characters) {
  if (text.empty() || characters.find(text.front()) == std::string_view::npos) return false;
  text.remove_prefix(1);
  return true;
}

// Removes the leading characters of `text` that are among `characters`, and returns their number.
size_t TakeAllOf(std::string_view& text, std::string_view characters) {
  const size_t count = std::min(text.find_first_not_of(characters), text.size());
  text.remove_prefix(count);
  return count;
}

// Removes an optional sign from `text` and returns whether it was a minus.
bool TakeMinus(std::string_view& text) {
  const bool minus = text.starts_with('-');
  TakeOneOf(text, "+-");
  return minus;
}

// Removes one component of a duration, such as "-3D", and adds it to `seconds`. Returns whether it was there.
bool TakeDurationComponent(std::string_view& text, std::string_view unit, double unit_seconds,
                           double* seconds) {
  constexpr size_t kMaxFractionDigits = 9;
  std::string_view rest = text;
  TakeMinus(rest);
  if (TakeAllOf(rest, kDecimalDigits) == 0) return false;
  if (unit_seconds == 1 && TakeOneOf(rest, ".,") && TakeAllOf(rest, kDecimalDigits) > kMaxFractionDigits)
    return false;
  std::string number(text.substr(0, text.size() - rest.size()));
  if (!TakeOneOf(rest, unit)) return false;
  std::replace(number.begin(), number.end(), ',', '.');
  *seconds += std::strtod(number.c_str(), nullptr) * unit_seconds;
  text = rest;
  return true;
}

}  // namespace

bool IsUtf8(std::string_view text) {
  constexpr uint32_t kMinCodePoint[] = {0, 0, 0x80, 0x800, 0x10000};
  while (!text.empty()) {
    const auto first = static_cast<uint8_t>(text.front());
    const auto ones = static_cast<size_t>(std::countl_one(first));
    if (ones == 1 || ones > 4 || ones > text.size()) return false;
    uint32_t code_point = first & (0x7fu >> ones);
    for (size_t i = 1; i < ones; ++i) {
      const auto next = static_cast<uint8_t>(text[i]);
      if ((next & 0xc0) != 0x80) return false;
      code_point = code_point << 6 | (next & 0x3fu);
    }
    const bool surrogate = code_point >= 0xd800 && code_point <= 0xdfff;
    if (code_point < kMinCodePoint[ones] || code_point > 0x10ffff || surrogate) return false;
    text.remove_prefix(std::max<size_t>(ones, 1));
  }
  return true;
}

std::string_view JavaTrim(std::string_view text) {
  while (!text.empty() && static_cast<unsigned char>(text.front()) <= ' ') text.remove_prefix(1);
  while (!text.empty() && static_cast<unsigned char>(text.back()) <= ' ') text.remove_suffix(1);
  return text;
}

std::optional<int64_t> ParseJavaLong(std::string_view text) {
  if (!IsUtf8(text)) return std::nullopt;  // TakeCodePoint() would accept an overlong encoding of a digit.
  std::string ascii = TakeMinus(text) ? "-" : "";
  while (!text.empty()) {
    const std::optional<char> digit = TakeUnicodeDigit(text);
    if (!digit) return std::nullopt;
    ascii.push_back(*digit);
  }
  return ParseNumber<int64_t>(ascii);
}

std::optional<int32_t> ParseJavaInt(std::string_view text) {
  const std::optional<int64_t> value = ParseJavaLong(text);
  if (!value || *value < INT32_MIN || *value > INT32_MAX) return std::nullopt;
  return static_cast<int32_t>(*value);
}

std::optional<double> ParseJavaDouble(std::string_view text) {
  std::string_view rest = text;
  const double sign = TakeMinus(rest) ? -1 : 1;
  if (rest == "NaN") return std::numeric_limits<double>::quiet_NaN();
  if (rest == "Infinity") return sign * std::numeric_limits<double>::infinity();
  const bool hexadecimal = rest.starts_with("0x") || rest.starts_with("0X");
  if (hexadecimal) rest.remove_prefix(2);
  const std::string_view digits = hexadecimal ? kHexadecimalDigits : kDecimalDigits;
  size_t digit_count = TakeAllOf(rest, digits);
  if (TakeOneOf(rest, ".")) digit_count += TakeAllOf(rest, digits);
  if (digit_count == 0) return std::nullopt;
  if (TakeOneOf(rest, hexadecimal ? "pP" : "eE")) {
    TakeMinus(rest);
    if (TakeAllOf(rest, kDecimalDigits) == 0) return std::nullopt;
  } else if (hexadecimal) {
    return std::nullopt;
  }
  const std::string number(text.substr(0, text.size() - rest.size()));
  TakeOneOf(rest, "dDfF");
  if (!rest.empty()) return std::nullopt;
  return std::strtod(number.c_str(), nullptr);
}

std::optional<double> ParseJavaDurationSeconds(std::string_view text) {
  const double sign = TakeMinus(text) ? -1 : 1;
  if (!TakeOneOf(text, "pP")) return std::nullopt;
  double seconds = 0;
  bool complete = TakeDurationComponent(text, "dD", 86400, &seconds);
  // Java rejects a trailing "T", but accepts a trailing "t".
  if (text == "T") return std::nullopt;
  if (TakeOneOf(text, "tT")) {
    complete |= TakeDurationComponent(text, "hH", 3600, &seconds);
    complete |= TakeDurationComponent(text, "mM", 60, &seconds);
    complete |= TakeDurationComponent(text, "sS", 1, &seconds);
  }
  if (!complete || !text.empty() || !(std::fabs(seconds) <= static_cast<double>(INT64_MAX)))
    return std::nullopt;
  return sign * seconds;
}

}  // namespace dohle
