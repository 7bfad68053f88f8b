// Formats sizes for people to read.
#pragma once

#include <fmt/core.h>

#include <array>
#include <string>
#include <string_view>

namespace dohle {

// Returns `bytes` in the largest binary unit that fits, such as "512 B", "1.2 GiB" or "300 MiB".
inline std::string BytesText(double bytes) {
  constexpr std::array<std::string_view, 5> kUnits = {"B", "KiB", "MiB", "GiB", "TiB"};
  size_t unit = 0;
  while (bytes >= 1024 && unit + 1 < kUnits.size()) {
    bytes /= 1024;
    ++unit;
  }
  return fmt::format("{:.{}f} {}", bytes, unit == 0 || bytes >= 100 ? 0 : 1, kUnits[unit]);
}

}  // namespace dohle
