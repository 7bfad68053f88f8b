// Parses and validates single configuration values. The error messages are those of Kafka's ConfigException.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <set>
#include <utility>

#include "absl/strings/str_replace.h"
#include "lib/base/java_text.h"
#include "lib/kafka/settings/config_def.h"
#include "lib/kafka/settings/host_port.h"

namespace dohle::kafka {
namespace {

// Java's comparisons without case also treat the long s and the dotless i as ASCII letters.
std::string Lower(std::string_view text) {
  std::string lower = absl::StrReplaceAll(std::string(text), {{"\u017f", "s"}, {"\u0131", "i"}});
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
  return lower;
}

Status Invalid(const ConfigKey& key, std::string_view value, std::string_view what) {
  return InvalidArgumentError("Invalid value {} for configuration {}: {}", value, key.name, what);
}

template <typename Int>
std::optional<Int> ParseInteger(std::string_view text) {
  const std::optional<int64_t> value = ParseJavaLong(text);
  if (!value || !std::in_range<Int>(*value)) return std::nullopt;
  return static_cast<Int>(*value);
}

template <typename Number, typename Parse>
Status CheckRange(const ConfigKey& key, Number value, const std::string& text, Parse parse) {
  const Validator& range = key.validator;
  if (!range.a.empty() && value < *parse(range.a)) {
    return Invalid(key, text, fmt::format("Value must be at least {}", range.a));
  }
  if (!range.b.empty() && value > *parse(range.b)) {
    return Invalid(key, text, fmt::format("Value must be no more than {}", range.b));
  }
  return OkStatus();
}

template <typename Int>
StatusOr<std::string> ParseIntegerValue(const ConfigKey& key, std::string_view raw) {
  const auto value = ParseInteger<Int>(JavaTrim(raw));
  if (!value) return Invalid(key, raw, fmt::format("Not a number of type {}", Name(key.type)));
  const std::string text = std::to_string(*value);
  if (key.validator.kind == Validator::Kind::kRange) {
    DOHLE_RETURN_IF_ERROR(CheckRange(key, *value, text, ParseInteger<Int>));
  }
  if (key.validator.kind == Validator::Kind::kGzipLevel && *value != -1 && (*value < 1 || *value > 9)) {
    return Invalid(key, text, "Value must be between 1 and 9 or equal to -1");
  }
  return text;
}

std::vector<std::string_view> SplitPlain(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (;;) {
    const size_t at = text.find(separator);
    parts.push_back(text.substr(0, at));
    if (at == std::string_view::npos) return parts;
    text.remove_prefix(at + 1);
  }
}

std::string Spaced(std::string_view values) {
  return fmt::format("{}", fmt::join(SplitPlain(values, ','), ", "));
}

Status CheckList(const ConfigKey& key, const std::vector<std::string>& items) {
  const Validator& rule = key.validator;
  if (items.empty() && !rule.may_be_empty) {
    return InvalidArgumentError("Configuration '{}' must not be empty. Valid values include: {}", key.name,
                                rule.a.empty() ? "any non-empty value" : "[" + Spaced(rule.a) + "]");
  }
  for (const std::string& item : items) {
    if (item.empty()) {
      return InvalidArgumentError("Configuration '{}' values must not be empty.", key.name);
    }
  }
  if (rule.a.empty()) return OkStatus();
  for (const std::string& item : items) {
    if (!ListContains(rule.a, item)) return Invalid(key, item, "String must be one of: " + Spaced(rule.a));
  }
  return OkStatus();
}

bool AllDigits(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

Status CheckThrottledReplicas(const ConfigKey& key, const std::vector<std::string>& items) {
  // Apache Kafka skips empty items, so "*," and "0:1,,1:2" are valid.
  if (fmt::format("{}", fmt::join(items, "")) == "*") return OkStatus();
  for (const std::string& item : items) {
    if (item.empty()) continue;
    const size_t colon = item.find(':');
    if (colon != std::string::npos && AllDigits(std::string_view(item).substr(0, colon)) &&
        AllDigits(std::string_view(item).substr(colon + 1))) {
      continue;
    }
    return Invalid(key, fmt::format("[{}]", fmt::join(items, ", ")),
                   fmt::format("{} must be the literal '*' or a list of replicas in the following format: "
                               "[partitionId]:[brokerId],[partitionId]:[brokerId],...",
                               key.name));
  }
  return OkStatus();
}

Status CheckQuorumVoters(const ConfigKey& key, const std::vector<std::string>& items) {
  for (const std::string& item : items) {
    const size_t at = item.find('@');
    if (at == std::string::npos) {
      return InvalidArgumentError(
          "Invalid configuration value for {}. Each entry should be in the form "
          "`{{id}}@{{host}}:{{port}}`.",
          key.name);
    }
    if (!ParseInteger<int32_t>(item.substr(0, at))) {
      return InvalidArgumentError("Failed to parse voter ID as an integer from {}", item.substr(0, at));
    }
    if (!ParseHostPort(std::string_view(item).substr(at + 1))) {
      return InvalidArgumentError(
          "Failed to parse host name from entry {} for the configuration {}. Each entry should "
          "be in the form `{{id}}@{{host}}:{{port}}`.",
          item, key.name);
    }
  }
  return OkStatus();
}

Status CheckBootstrapServers(const ConfigKey& key, const std::vector<std::string>& items) {
  for (const std::string& item : items) {
    if (!ParseHostPort(item)) {
      return InvalidArgumentError(
          "Failed to parse host name from {} for the configuration {}. Each entry should be in "
          "the form \"{{host}}:{{port}}\"",
          item, key.name);
    }
  }
  return OkStatus();
}

// Keeps the first occurrence of each item, as Apache Kafka does before it validates a list.
void RemoveDuplicateItems(std::vector<std::string>* items) {
  std::set<std::string> seen;
  std::erase_if(*items, [&](const std::string& item) { return !seen.insert(item).second; });
}

StatusOr<std::string> ParseListValue(const ConfigKey& key, std::string_view raw) {
  std::vector<std::string> items = SplitList(raw);
  switch (key.validator.kind) {
    case Validator::Kind::kList:
      RemoveDuplicateItems(&items);
      DOHLE_RETURN_IF_ERROR(CheckList(key, items));
      break;
    case Validator::Kind::kThrottledReplicas:
      DOHLE_RETURN_IF_ERROR(CheckThrottledReplicas(key, items));
      break;
    case Validator::Kind::kQuorumVoters:
      DOHLE_RETURN_IF_ERROR(CheckQuorumVoters(key, items));
      break;
    case Validator::Kind::kBootstrapServers:
      DOHLE_RETURN_IF_ERROR(CheckBootstrapServers(key, items));
      break;
    default:
      break;
  }
  return fmt::format("{}", fmt::join(items, ","));
}

StatusOr<std::string> ParseStringValue(const ConfigKey& key, std::string_view raw) {
  const std::string value(JavaTrim(raw));
  const Validator& rule = key.validator;
  switch (rule.kind) {
    case Validator::Kind::kOneOf:
      if (!ListContains(rule.a, value))
        return Invalid(key, value, "String must be one of: " + Spaced(rule.a));
      break;
    case Validator::Kind::kOneOfAnyCase:
      if (!ListContains(Lower(rule.a), Lower(value))) {
        return Invalid(key, value, "String must be one of (case insensitive): " + Spaced(rule.a));
      }
      break;
    case Validator::Kind::kNotEmpty:
      if (value.empty()) return Invalid(key, value, "String must be non-empty");
      break;
    case Validator::Kind::kOffsetReset: {
      constexpr std::string_view kByDuration = "by_duration:";
      if (value != "earliest" && value != "latest" &&
          !(value.starts_with(kByDuration) &&
            ParseJavaDurationSeconds(value.substr(kByDuration.size())).value_or(-1) >= 0)) {
        return Invalid(key, value,
                       fmt::format("Invalid value `{}` for configuration {}. The value must be either "
                                   "'earliest', 'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'.",
                                   value, key.name));
      }
      break;
    }
    default:
      break;
  }
  return value;
}

StatusOr<std::string> ParseDoubleValue(const ConfigKey& key, std::string_view raw) {
  const auto value = ParseJavaDouble(JavaTrim(raw));
  if (!value) return Invalid(key, raw, "Not a number of type DOUBLE");
  std::string text = JavaDouble(*value);
  if (key.validator.kind == Validator::Kind::kRange) {
    DOHLE_RETURN_IF_ERROR(CheckRange(key, *value, text, ParseJavaDouble));
  }
  return text;
}

}  // namespace

StatusOr<std::string> ParseConfigValue(const ConfigKey& key, std::string_view text) {
  switch (key.type) {
    case ConfigType::kBoolean: {
      std::string value = Lower(JavaTrim(text));
      if (value != "true" && value != "false") {
        return Invalid(key, text, "Expected value to be either true or false");
      }
      return value;
    }
    case ConfigType::kInt:
      return ParseIntegerValue<int32_t>(key, text);
    case ConfigType::kShort:
      return ParseIntegerValue<int16_t>(key, text);
    case ConfigType::kLong:
      return ParseIntegerValue<int64_t>(key, text);
    case ConfigType::kDouble:
      return ParseDoubleValue(key, text);
    case ConfigType::kList:
      return ParseListValue(key, text);
    case ConfigType::kString:
      return ParseStringValue(key, text);
    case ConfigType::kClass:
    case ConfigType::kPassword:
    case ConfigType::kUnknown:
      break;
  }
  return std::string(JavaTrim(text));
}

std::vector<std::string> SplitList(std::string_view text) {
  text = JavaTrim(text);
  std::vector<std::string> items;
  if (text.empty()) return items;
  for (const std::string_view part : SplitPlain(text, ',')) items.emplace_back(JavaTrim(part));
  return items;
}

bool ListContains(std::string_view text, std::string_view item) {
  return std::ranges::count(SplitList(text), item) > 0;
}

std::string JavaDouble(double value) {
  if (std::isnan(value)) return "NaN";
  if (std::isinf(value)) return value > 0 ? "Infinity" : "-Infinity";
  if (value == 0) return std::signbit(value) ? "-0.0" : "0.0";
  const double magnitude = std::fabs(value);
  std::array<char, 400> buffer;
  const bool plain = magnitude >= 1e-3 && magnitude < 1e7;
  const auto result = std::to_chars(buffer.data(), buffer.data() + buffer.size(), value,
                                    plain ? std::chars_format::fixed : std::chars_format::scientific);
  std::string text(buffer.data(), result.ptr);
  if (plain) return text.find('.') == std::string::npos ? text + ".0" : text;
  const size_t e = text.find('e');
  std::string mantissa = text.substr(0, e);
  if (mantissa.find('.') == std::string::npos) mantissa += ".0";
  return fmt::format("{}E{}", mantissa, std::atoi(text.c_str() + e + 1));
}

}  // namespace dohle::kafka
