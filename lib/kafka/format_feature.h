// Names the feature (KIP-584) that holds the level of Dohle's own formats. broker/format/format_level.h has its rules.
#pragma once

#include <cstdint>
#include <string_view>

namespace dohle::kafka {

inline constexpr std::string_view kFormatFeature = "dohle.format.version";
// The highest level that this version can read and write.
inline constexpr int16_t kMaxFormatLevel = 0;

// Returns whether the registration of a broker or controller belongs to Dohle. Every node of Dohle registers with
// kFormatFeature, even if it supports only level 0. Apache Kafka's controllers store such a registration unchanged.
bool RunsDohle(const auto& registration) { return registration.features.contains(kFormatFeature); }

}  // namespace dohle::kafka
