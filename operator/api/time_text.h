// Formats and parses the times in a status. Like metav1.Time, they use RFC 3339 in UTC with whole seconds.
// The functions are pure and may be called on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::api {

// Formats milliseconds since the Unix epoch, for example as "2026-11-21T12:00:00Z".
std::string FormatTimestamp(int64_t ms);
// Returns the milliseconds since the Unix epoch, or nothing if `text` is not an RFC 3339 time. Fractions of a
// second and offsets from UTC are accepted.
std::optional<int64_t> ParseTimestamp(std::string_view text);

// Formats a duration in the way that kubectl formats an age, such as "45s", "3m20s", "5h" or "2d4h". A negative
// duration counts as 0.
std::string ShortDuration(int64_t seconds);

}  // namespace dohle::api
