// Formats durations for people. The function is pure and may be called on any thread.
#pragma once

#include <cstdint>
#include <string>

namespace dohle::api {

// Formats a duration in the way that kubectl formats an age, such as "45s", "3m20s", "5h" or "2d4h". A negative
// duration counts as 0.
std::string ShortDuration(int64_t seconds);

}  // namespace dohle::api
