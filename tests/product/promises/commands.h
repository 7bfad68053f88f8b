// The commands of a scenario that use Kafka's protocol, and the observer that checks the promises of checker.h. They
// work with the Cluster "main". README.md describes the commands.
#pragma once

#include <string_view>

#include "tests/product/script.h"

namespace dohle::product::promises {

// At the end of a scenario with `clients`, the history gets one line with each of these prefixes. The first is followed
// by the faults and the reasons of the events that have occurred, the second by the weakest tier of the fault model,
// and the third by the names of the limits.
inline constexpr std::string_view kOccurredNote = "Occurred:";
inline constexpr std::string_view kTierNote = "Tier:";
inline constexpr std::string_view kLimitsNote = "Limits:";

void AddPromises(Script& script);

}  // namespace dohle::product::promises
