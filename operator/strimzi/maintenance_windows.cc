#include "operator/strimzi/maintenance_windows.h"

#include <fmt/format.h>

#include <bitset>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "lib/base/text_list.h"

namespace dohle::strimzi {
namespace {

constexpr size_t kMaxWindows = 16;  // The limit of spec.maintenance.windows.
constexpr size_t kMinutesPerDay = 24 * 60;
// Quartz numbers the days from 1 in this order.
constexpr std::string_view kDays[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};

// The values that one field of an expression matches, counted from 0.
using CronValues = std::bitset<60>;

std::optional<size_t> ParseCronValue(std::string_view text, size_t count) {
  const bool is_day = count == std::size(kDays);
  for (size_t day = 0; is_day && day < count; ++day) {
    if (absl::AsciiStrToUpper(std::string(text)) == absl::AsciiStrToUpper(std::string(kDays[day])))
      return day;
  }
  size_t number = 0;
  const size_t first = is_day ? 1 : 0;
  if (!absl::SimpleAtoi(std::string(text), &number) || number < first || number - first >= count)
    return std::nullopt;
  return number - first;
}

// Parses a list of values and ranges, which may wrap around. The field has `count` possible values.
std::optional<CronValues> ParseCronField(std::string_view text, size_t count) {
  if (text == "*" || text == "?") return CronValues((uint64_t{1} << count) - 1);
  CronValues values;
  for (const std::string_view range : NonEmptyParts(text)) {
    const size_t dash = range.find('-');
    const std::optional<size_t> first = ParseCronValue(range.substr(0, dash), count);
    const auto last = dash == std::string_view::npos ? first : ParseCronValue(range.substr(dash + 1), count);
    if (!first || !last) return std::nullopt;
    for (size_t value = *first; value != *last; value = (value + 1) % count) values.set(value);
    values.set(*last);
  }
  return values.any() ? std::optional(values) : std::nullopt;
}

// Returns the windows that `expression` describes, or none if they cannot express it.
std::vector<Json> WindowsOf(std::string_view expression) {
  // The fields are the second, minute, hour, day of the month, month, day of the week and an optional year.
  const std::vector<std::string_view> fields = NonEmptyParts(expression, ' ');
  const auto matches_all = [&](size_t i) {
    return i >= fields.size() || fields[i] == "*" || fields[i] == "?";
  };
  if (fields.size() != 6 && fields.size() != 7) return {};
  if (!matches_all(0) || !matches_all(3) || !matches_all(4) || !matches_all(6)) return {};
  const auto minutes = ParseCronField(fields[1], 60), hours = ParseCronField(fields[2], 24);
  const auto days = ParseCronField(fields[5], std::size(kDays));
  if (!minutes || !hours || !days) return {};
  std::vector<std::string_view> names;
  for (size_t day = 0; day < std::size(kDays); ++day) {
    if ((*days)[day]) names.push_back(kDays[day]);
  }
  const auto is_open = [&](size_t m) { return m < kMinutesPerDay && (*hours)[m / 60] && (*minutes)[m % 60]; };
  const auto time_text = [](size_t m) { return fmt::format("{:02}:{:02}", m / 60 % 24, m % 60); };
  std::vector<Json> windows;
  for (size_t minute = 0; minute < kMinutesPerDay; ++minute) {
    if (!is_open(minute)) continue;
    const size_t start = minute;
    while (is_open(minute)) ++minute;
    windows.push_back({{"days", fmt::format("{}", fmt::join(names, ","))},
                       {"start", time_text(start)},
                       {"end", time_text(minute)},
                       {"appliesTo", "Restarts"}});
  }
  return windows;
}

}  // namespace

void ConvertMaintenanceWindows(const Field& windows, Json& spec) {
  std::vector<Json> all;
  for (const Field& expression : windows.Items()) {
    const std::vector<Json> converted = WindowsOf(expression.PeekString());
    if (converted.empty() || all.size() + converted.size() > kMaxWindows) {
      expression.Report(
          Outcome::kNotConverted,
          fmt::format("A Cluster has up to {} windows, each of which is one period on certain days "
                      "of every week. Write the closest ones into spec.maintenance.windows.",
                      kMaxWindows));
      continue;
    }
    expression.Report(
        Outcome::kChanged,
        "In Strimzi, only the renewal of certificates waits for a window. In Dohle, all planned "
        "restarts do, including those after a change of the spec.");
    all.insert(all.end(), converted.begin(), converted.end());
  }
  if (!all.empty()) At(spec, "maintenance.windows") = all;
}

}  // namespace dohle::strimzi
