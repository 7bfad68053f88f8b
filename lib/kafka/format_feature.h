// Names the feature (KIP-584) that holds the level of Dohle's own formats. broker/format/format_level.h has its rules.
#pragma once

#include <cstdint>
#include <string_view>

namespace dohle::kafka {

inline constexpr std::string_view kFormatFeature = "dohle.format.version";
// The highest level that this version can read and write.
inline constexpr int16_t kMaxFormatLevel = 0;

}  // namespace dohle::kafka
