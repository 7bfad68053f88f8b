#include "operator/api/quantity.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

#include "absl/numeric/int128.h"

namespace dohle::api {
namespace {

// The limit for the digits on each side of the decimal point. It keeps the arithmetic within 128 bits.
constexpr size_t kMaxDigits = 18;

struct Suffix {
  int binary = 0;   // The suffix multiplies by 2^binary.
  int decimal = 0;  // The suffix multiplies by 10^decimal.
};
// Each suffix is 1000 or 1024 times the previous one.
constexpr std::string_view kDecimalSuffixes[] = {"n", "u", "m", "", "k", "M", "G", "T", "P", "E"};
constexpr std::string_view kBinarySuffixes[] = {"", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"};

std::optional<Suffix> ParseSuffix(std::string_view text) {
  for (int i = 0; i < std::ssize(kDecimalSuffixes); ++i) {
    if (text == kDecimalSuffixes[i]) return Suffix{.decimal = 3 * i - 9};
  }
  for (int i = 0; i < std::ssize(kBinarySuffixes); ++i) {
    if (text == kBinarySuffixes[i]) return Suffix{.binary = 10 * i};
  }
  if (text.front() != 'e' && text.front() != 'E') return std::nullopt;
  text.remove_prefix(1);
  if (text.starts_with('+')) text.remove_prefix(1);
  int exponent = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), exponent);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  if (exponent < -18 || exponent > 18) return std::nullopt;
  return Suffix{.decimal = exponent};
}

std::string_view TakeDigits(std::string_view& text) {
  const size_t size = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::string_view digits = text.substr(0, size);
  text.remove_prefix(size);
  return digits;
}

absl::uint128 Digits(std::string_view digits) {
  absl::uint128 value = 0;
  for (const char c : digits) value = value * 10 + static_cast<unsigned>(c - '0');
  return value;
}

absl::uint128 PowerOfTen(int exponent) {
  absl::uint128 power = 1;
  for (; exponent > 0; --exponent) power *= 10;
  return power;
}

// Returns the quantity times 10^`exponent`, rounded up.
std::optional<int64_t> ParseScaledQuantity(std::string_view text, int exponent) {
  if (text.starts_with('+')) text.remove_prefix(1);
  const std::string_view whole = TakeDigits(text);
  std::string_view decimals;
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    decimals = TakeDigits(text);
  }
  if (whole.empty() && decimals.empty()) return std::nullopt;
  if (whole.size() > kMaxDigits || decimals.size() > kMaxDigits) return std::nullopt;
  auto suffix = ParseSuffix(text);
  if (!suffix) return std::nullopt;
  suffix->decimal += exponent;

  const auto scaled = [&](std::string_view digits) {
    const int up = std::max(suffix->decimal, 0);
    return Digits(digits) * PowerOfTen(up) * (absl::uint128(1) << suffix->binary);
  };
  const int down = std::max(-suffix->decimal, 0);
  // Computes whole / 10^down + decimals / 10^(down + decimals.size()), and rounds up if either division
  // leaves a remainder.
  const absl::uint128 fraction_unit = PowerOfTen(static_cast<int>(decimals.size()));
  const absl::uint128 fraction = scaled(decimals);
  const absl::uint128 units = scaled(whole) + fraction / fraction_unit;
  const bool rest = fraction % fraction_unit != 0;
  const absl::uint128 unit = PowerOfTen(down);
  const absl::uint128 value = units / unit + (units % unit != 0 || rest ? 1 : 0);
  const absl::uint128 max_value = static_cast<uint64_t>(INT64_MAX);
  return value > max_value ? INT64_MAX : static_cast<int64_t>(value);
}

}  // namespace

std::optional<int64_t> ParseQuantity(std::string_view text) { return ParseScaledQuantity(text, 0); }

std::optional<int64_t> ParseMilliQuantity(std::string_view text) {
  // This bound also keeps the scaled arithmetic within 128 bits.
  if (ParseQuantity(text).value_or(INT64_MAX) > INT64_MAX / 1000) return std::nullopt;
  return ParseScaledQuantity(text, 3);
}

std::string FormatQuantity(int64_t bytes) {
  size_t unit = 0;
  while (bytes != 0 && bytes % 1024 == 0 && unit + 1 < std::size(kBinarySuffixes)) {
    bytes /= 1024;
    ++unit;
  }
  return fmt::format("{}{}", bytes, kBinarySuffixes[unit]);
}

}  // namespace dohle::api
