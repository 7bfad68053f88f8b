#include "cli/core/command_spec.h"

#include "lib/base/java_text.h"
#include "lib/base/text_list.h"

namespace dohle::cli {
namespace {

Status BadFlagValue(std::string_view flag, std::string_view expected, std::string_view value) {
  return InvalidArgumentError("{} must be {}, but it is '{}'.", flag, expected, value);
}

// Abseil knows no days, so they are parsed as hours and multiplied.
std::optional<absl::Duration> ParseDurationWithDays(std::string text) {
  const bool days = text.ends_with('d') && text.find_first_not_of("0123456789.") == text.size() - 1;
  if (days) text.back() = 'h';
  absl::Duration duration;
  if (!absl::ParseDuration(text, &duration)) return std::nullopt;
  if (days) duration *= 24;
  constexpr absl::Duration kCentury = absl::Hours(24 * 36525);
  if (duration < absl::ZeroDuration() || duration > kCentury) return std::nullopt;
  return duration;
}

}  // namespace

bool Invocation::Has(std::string_view flag) const { return flags.contains(flag); }

std::string Invocation::Value(std::string_view flag, std::string_view fallback) const {
  const std::vector<std::string> values = Values(flag);
  return values.empty() ? std::string(fallback) : values.back();
}

std::vector<std::string> Invocation::Values(std::string_view flag) const {
  const auto found = flags.find(flag);
  return found == flags.end() ? std::vector<std::string>() : found->second;
}

StatusOr<int64_t> Invocation::Integer(std::string_view flag, int64_t fallback, int64_t min,
                                      int64_t max) const {
  if (!Has(flag)) return fallback;
  const std::optional<int64_t> number = ParseJavaLong(Value(flag));
  if (number && *number >= min && *number <= max) return *number;
  return BadFlagValue(flag, fmt::format("a whole number between {} and {}", min, max), Value(flag));
}

StatusOr<std::vector<int32_t>> Invocation::Ids(std::string_view flag) const {
  std::vector<int32_t> ids;
  for (const std::string& list : Values(flag)) {
    const Status invalid = BadFlagValue(flag, "a list of numbers such as 0,2", list);
    // An empty list is an error, because the callers would take it for all partitions or brokers.
    if (NonEmptyParts(list).empty()) return invalid;
    for (const std::string_view part : NonEmptyParts(list)) {
      ids.push_back(ParseJavaInt(Trimmed(part)).value_or(-1));
      if (ids.back() < 0) return invalid;
    }
  }
  return ids;
}

StatusOr<std::vector<std::pair<std::string, std::string>>> Invocation::Pairs(std::string_view flag) const {
  std::vector<std::pair<std::string, std::string>> pairs;
  for (const std::string& text : Values(flag)) {
    const size_t equals = text.find('=');
    // The message omits the text, which may be a password.
    if (equals == 0 || equals == std::string::npos)
      return InvalidArgumentError("Each value of {} must have the form KEY=VALUE.", flag);
    pairs.emplace_back(text.substr(0, equals), text.substr(equals + 1));
  }
  return pairs;
}

StatusOr<absl::Duration> Invocation::Duration(std::string_view flag, absl::Duration fallback) const {
  if (!Has(flag)) return fallback;
  if (const auto duration = ParseDurationWithDays(Value(flag))) return *duration;
  return BadFlagValue(flag, "a duration such as 30s, 15m or 7d", Value(flag));
}

StatusOr<int64_t> Invocation::TimeMs(std::string_view flag, int64_t now_ms) const {
  const std::string text = Value(flag);
  if (const std::optional<int64_t> number = ParseJavaLong(text); number && *number >= 0) {
    // Seconds, offsets and dates such as 20260131 are lower. Microseconds and 20260131120000 are higher.
    constexpr int64_t kSeptember2001Ms = 1'000'000'000'000, kYearMs = int64_t{366} * 86'400'000;
    if (*number >= kSeptember2001Ms && *number <= now_ms + kYearMs) return *number;
    return InvalidArgumentError(
        "{} {} is probably a mistake, because a number counts the milliseconds since 1970, and this one lies "
        "{}. "
        "Write the time as in 2026-01-31T12:00:00Z or -15m.",
        flag, text, *number < kSeptember2001Ms ? "before September 2001" : "more than a year ahead");
  }
  int64_t ms = -1;
  absl::Time time;
  if (text.starts_with('-')) {
    if (const auto ago = ParseDurationWithDays(text.substr(1))) ms = now_ms - absl::ToInt64Milliseconds(*ago);
  } else if (text.find('-') == 4 && absl::ParseTime(absl::RFC3339_full, text, &time, nullptr)) {
    // Abseil alone would accept a year of any length.
    ms = absl::ToUnixMillis(time);
  }
  // In the protocol, negative times stand for the start and the end of a log.
  if (ms >= 0) return ms;
  return BadFlagValue(flag, "a time such as 2026-01-31T12:00:00Z or -15m, or the milliseconds since 1970",
                      text);
}

int ExitCodeOf(const Status& status) {
  switch (status.code()) {
    case StatusCode::kOk:
      return 0;
    case StatusCode::kInvalidArgument:
      return 2;
    case StatusCode::kUnavailable:
    case StatusCode::kDeadlineExceeded:
      return 3;
    case StatusCode::kUnauthenticated:
    case StatusCode::kPermissionDenied:
      return 4;
    case StatusCode::kNotFound:
      return 5;
    default:
      return 1;
  }
}

}  // namespace dohle::cli
