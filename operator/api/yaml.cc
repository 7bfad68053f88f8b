#include "operator/api/yaml.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string_view>

#include "absl/strings/ascii.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

// Returns true if a YAML parser reads `text` as a string even without quotes. Only the type matters here,
// because yaml-cpp itself quotes text that would break the syntax.
bool IsPlainText(std::string_view text) {
  constexpr std::array<std::string_view, 11> kWords = {"true", "false", "yes",  "no",  "on", "off",
                                                       "y",    "n",     "null", "nan", "inf"};
  const std::string lower = absl::AsciiStrToLower(std::string(text));
  if (std::find(kWords.begin(), kWords.end(), lower) != kWords.end()) return false;
  const bool printable = std::all_of(text.begin(), text.end(), [](char c) { return c >= ' ' && c != 0x7f; });
  if (!printable || text.ends_with(' ')) return false;
  // yaml-cpp 0.8 quotes any text with an ampersand, and 0.7 does not. The output must be the same with both.
  if (text.find('&') != std::string_view::npos) return false;
  if (lower == ".nan" || lower == ".inf") return false;
  // Numbers, dates and the null value ~ never begin with one of the characters that are accepted below.
  const size_t dot = lower.starts_with('.') ? 1 : 0;
  const char first = dot < lower.size() ? lower[dot] : '~';
  return (first >= 'a' && first <= 'z') || first == '/' || first == '(' || first == '$' || first == '_';
}

// Returns true if `text` ends with a newline and a literal block would preserve it exactly.
bool IsBlock(std::string_view text) {
  if (text.size() < 2 || !text.ends_with('\n') || text[text.size() - 2] == '\n') return false;
  if (text.front() == ' ' || text.front() == '\n') return false;
  return std::all_of(text.begin(), text.end(), [](char c) { return (c >= ' ' && c != 0x7f) || c == '\n'; });
}

void EmitText(YAML::Emitter& out, const std::string& text) {
  if (IsBlock(text)) {
    out << YAML::Literal << text.substr(0, text.size() - 1);  // yaml-cpp adds the final newline.
  } else if (IsPlainText(text)) {
    out << text;
  } else {
    out << YAML::DoubleQuoted << text;
  }
}

void Emit(YAML::Emitter& out, const Json& value) {
  if (value.is_object() && !value.empty()) {
    out << YAML::BeginMap;
    for (const auto& [key, item] : value.items()) {
      out << YAML::Key;
      EmitText(out, key);
      out << YAML::Value;
      Emit(out, item);
    }
    out << YAML::EndMap;
  } else if (value.is_array() && !value.empty()) {
    out << YAML::BeginSeq;
    for (const Json& item : value) Emit(out, item);
    out << YAML::EndSeq;
  } else if (value.is_structured()) {
    out << YAML::Flow;
    value.is_array() ? out << YAML::BeginSeq << YAML::EndSeq : out << YAML::BeginMap << YAML::EndMap;
  } else if (value.is_string()) {
    EmitText(out, value.get_ref<const std::string&>());
  } else if (value.is_null()) {
    out << YAML::Null;
  } else {
    out << value.dump();  // Booleans and numbers are spelled the same in JSON and YAML.
  }
}

}  // namespace

std::string ToYaml(const Json& value) {
  YAML::Emitter out;
  Emit(out, value);
  return std::string(out.c_str(), out.size()) + "\n";
}

}  // namespace dohle::api
