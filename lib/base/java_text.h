// Reads text as the Java standard library does. Apache Kafka stores configuration values exactly as they were
// typed, so every reader of a stored value must accept the same spellings as Java.
//
// The functions are pure and may be called on any thread. All text is UTF-8.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace dohle {

// Returns whether `text` is valid UTF-8 (RFC 3629). Java replaces invalid bytes when it reads a string, so
// different invalid strings can be equal in Java.
bool IsUtf8(std::string_view text);

// Removes spaces and ASCII control characters from both ends, like String.trim().
std::string_view JavaTrim(std::string_view text);

// Parses an optional sign and decimal digits of any script, like Long.parseLong() and Integer.parseInt().
// Returns nothing if the text has another form, contains white space, or is out of range.
std::optional<int64_t> ParseJavaLong(std::string_view text);
std::optional<int32_t> ParseJavaInt(std::string_view text);

// Parses a decimal or hexadecimal floating-point literal, "NaN" or "Infinity", like Double.parseDouble().
// Returns nothing if the text has another form or contains white space.
std::optional<double> ParseJavaDouble(std::string_view text);

// Parses an ISO 8601 duration such as "P1DT2.5S", like Duration.parse(), and returns its length in seconds.
// Returns nothing if the text has another form or is out of range.
std::optional<double> ParseJavaDurationSeconds(std::string_view text);

}  // namespace dohle
