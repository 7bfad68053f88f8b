#include "operator/local/yaml_scalar.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"

namespace dohle::local {
namespace {

using k8s::Json;

constexpr std::string_view kStandardTagPrefix = "tag:yaml.org,2002:";
constexpr std::string_view kNulls[] = {"", "~", "null", "Null", "NULL"};
constexpr std::string_view kTrues[] = {"y",    "Y",    "yes", "Yes", "YES", "true",
                                       "True", "TRUE", "on",  "On",  "ON"};
constexpr std::string_view kFalses[] = {"n",     "N",     "no",  "No",  "NO", "false",
                                        "False", "FALSE", "off", "Off", "OFF"};
constexpr std::string_view kNotFinite[] = {".inf",  ".Inf",  ".INF",  "+.inf", "+.Inf", "+.INF",
                                           "-.inf", "-.Inf", "-.INF", ".nan",  ".NaN",  ".NAN"};

template <size_t N>
bool IsOneOf(std::string_view text, const std::string_view (&words)[N]) {
  return std::find(std::begin(words), std::end(words), text) != std::end(words);
}

std::optional<Json> ParseYamlInteger(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  int base = 10;
  if (text.starts_with("0x") || text.starts_with("0X")) base = 16;
  if (text.starts_with("0b") || text.starts_with("0B")) base = 2;
  if (text.starts_with("0o") || text.starts_with("0O")) base = 8;
  if (base != 10) {
    text.remove_prefix(2);
  } else if (text.starts_with('0')) {
    base = 8;
  }
  uint64_t number = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (parsed.ec != std::errc() || parsed.ptr != text.data() + text.size()) return std::nullopt;
  if (!negative) return number <= uint64_t{INT64_MAX} ? Json(static_cast<int64_t>(number)) : Json(number);
  if (number > uint64_t{INT64_MAX} + 1) return std::nullopt;
  return Json(static_cast<int64_t>(~number + 1));
}

std::optional<Json> ParseYamlNumber(std::string text) {
  // Underscores may separate digits, but they cannot precede the first one.
  if (text.find_first_of("0123456789+-.") != 0 || text.starts_with("._")) return std::nullopt;
  std::erase(text, '_');
  if (std::optional<Json> integer = ParseYamlInteger(text)) return integer;
  double number = 0;
  if (text.find_first_not_of("0123456789.eE+-") != std::string::npos || !absl::SimpleAtod(text, &number) ||
      !std::isfinite(number)) {
    return std::nullopt;
  }
  return KubectlNumber(number);
}

Json Utf8String(const std::string& text) {
  const bool ascii = std::ranges::all_of(text, [](unsigned char c) { return c < 0x80; });
  // WriteJson replaces invalid sequences.
  return ascii ? Json(text) : k8s::ReadJson(k8s::WriteJson(Json(text)));
}

StatusOr<Json> ResolvePlainScalar(const std::string& text) {
  if (IsOneOf(text, kNulls)) return Json(nullptr);
  if (IsOneOf(text, kTrues) || IsOneOf(text, kFalses)) return Json(IsOneOf(text, kTrues));
  if (IsOneOf(text, kNotFinite)) {
    return InvalidArgumentError("{} is not a finite number. Put it in quotes if it is a string.", text);
  }
  if (std::optional<Json> number = ParseYamlNumber(text)) return *std::move(number);
  return Utf8String(text);
}

}  // namespace

Json KubectlNumber(double number) {
  if (number == std::trunc(number) && std::abs(number) < 0x1p63) return Json(static_cast<int64_t>(number));
  return Json(number);
}

StatusOr<Json> ResolveYamlScalar(std::string_view tag, const std::string& text) {
  if (tag == kPlainYamlTag) return ResolvePlainScalar(text);
  const std::string_view type =
      tag.starts_with(kStandardTagPrefix) ? tag.substr(kStandardTagPrefix.size()) : std::string_view();
  if (type == "binary") {
    std::string bytes;
    if (absl::Base64Unescape(text, &bytes)) return Utf8String(bytes);
    return InvalidArgumentError("The value has the tag !!binary, but it is not Base64.");
  }
  if (type != "int" && type != "float" && type != "bool" && type != "null") return Utf8String(text);
  DOHLE_ASSIGN_OR_RETURN(Json value, ResolvePlainScalar(text));
  const bool fits = (type == "int" && value.is_number_integer()) || (type == "float" && value.is_number()) ||
                    (type == "bool" && value.is_boolean()) || (type == "null" && value.is_null());
  if (fits) return value;
  return InvalidArgumentError("The value does not have the type of its tag !!{}.", type);
}

StatusOr<std::string> YamlKeyText(const Json& key) {
  if (key.is_string()) return key.get<std::string>();
  // kubectl prints a fractional key with the precision of a float.
  if (key.is_number_float()) return fmt::format("{}", static_cast<float>(key.get<double>()));
  if (key.is_boolean() || key.is_number()) return k8s::WriteJson(key);
  return InvalidArgumentError("A key must be a string, a number or a boolean.");
}

}  // namespace dohle::local
