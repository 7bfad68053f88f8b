#include "operator/api/config_value.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"

namespace dohle::api {

std::string FormatConfigNumber(double number) {
  // Helm reads every number as a double, which rounds Kafka's common limit Long.MAX_VALUE up to 2^63.
  if (number == 0x1p63) return fmt::format("{}", INT64_MAX);
  const bool whole = number == std::trunc(number) && std::abs(number) < 0x1p63;
  return whole ? fmt::format("{}", static_cast<int64_t>(number)) : fmt::format("{}", number);
}

std::string CanonicalConfigValue(std::string_view value) {
  std::string lower = absl::AsciiStrToLower(std::string(value));
  absl::StripAsciiWhitespace(&lower);  // Brokers trim values.
  if (lower == "true" || lower == "false") return lower;
  // Integers are parsed separately, because a double cannot represent all of them.
  if (int64_t integer = 0; absl::SimpleAtoi(lower, &integer)) return fmt::format("{}", integer);
  const bool decimal = lower.find_first_of(".e") != std::string::npos &&
                       lower.find_first_not_of("0123456789.e+-") == std::string::npos;
  double number = 0;
  if (decimal && absl::SimpleAtod(lower, &number) && std::isfinite(number)) return FormatConfigNumber(number);
  return std::string(value);
}

std::string CanonicalSetting(kafka::ConfigResource resource, std::string_view key, std::string_view value) {
  if (IsSecretConfigKey(key)) return std::string(value);
  const bool of_topic = resource == kafka::ConfigResource::kTopic;
  const kafka::ConfigKey* row = of_topic ? kafka::FindKey(resource, key) : kafka::FindBrokerKey(key);
  // Other brokers can have more topic properties, and they trim the items of a list too.
  if (row == nullptr && of_topic) return CanonicalConfigValue(absl::StrJoin(kafka::SplitList(value), ","));
  if (row == nullptr || row->sensitive()) return CanonicalConfigValue(value);
  std::string parsed = kafka::ParseConfigValue(*row, value).value_or(std::string(value));
  // The order matters in most lists, such as those of protocols and cipher suites.
  if (key.ends_with("cleanup.policy")) {
    std::vector<std::string> policies = kafka::SplitList(parsed);
    std::ranges::sort(policies);
    parsed = absl::StrJoin(policies, ",");
  }
  return CanonicalConfigValue(parsed);
}

bool IsSecretConfigKey(std::string_view key) {
  return key.ends_with("password") || key.ends_with("secret.key");
}

std::string WithoutExponent(std::string_view value) {
  if (value.find_first_of("eE") == std::string_view::npos) return std::string(value);
  const std::string canonical = CanonicalConfigValue(value);
  int64_t integer = 0;
  return absl::SimpleAtoi(canonical, &integer) ? canonical : std::string(value);
}

}  // namespace dohle::api
