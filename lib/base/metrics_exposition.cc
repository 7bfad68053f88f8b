// Writes version 0.0.4 of the Prometheus text format.
#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <iterator>

#include "lib/base/java_text.h"
#include "lib/base/metrics.h"

namespace dohle::metrics {
namespace {

std::string_view Name(Type type) {
  switch (type) {
    case Type::kCounter:
      return "counter";
    case Type::kGauge:
      return "gauge";
    case Type::kHistogram:
      return "histogram";
  }
  return "untyped";
}

constexpr std::string_view kReplacementCharacter = "\xef\xbf\xbd";

// Returns the length of the character at the start of `text`, or 0 if its first byte must be written as a number.
size_t PrintableCharacterBytes(std::string_view text) {
  const auto first = static_cast<uint8_t>(text.front());
  if (first < 0x80) return first >= ' ' || first == '\t' ? 1 : 0;
  const std::string_view character = text.substr(0, static_cast<size_t>(std::countl_one(first)));
  return IsUtf8(character) && character != kReplacementCharacter ? character.size() : 0;
}

// Prometheus rejects a whole page that is not UTF-8. An invalid byte is therefore written as U+FFFD and two hexadecimal
// digits. The bytes of U+FFFD itself are written in that way too, so that different texts never have the same result.
void AppendEscaped(std::string_view text, bool quotes, std::string& out) {
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '\\' && c != '"'; };
  if (std::ranges::all_of(text, is_plain)) {
    out += text;
    return;
  }
  while (!text.empty()) {
    const char c = text.front();
    const size_t bytes = PrintableCharacterBytes(text);
    if (c == '\n') {
      out += "\\n";
    } else if (bytes == 0) {
      fmt::format_to(std::back_inserter(out), "{}{:02X}", kReplacementCharacter, static_cast<uint8_t>(c));
    } else {
      if (c == '\\' || (c == '"' && quotes)) out += '\\';
      out += text.substr(0, bytes);
    }
    text.remove_prefix(std::max<size_t>(bytes, 1));
  }
}

}  // namespace

void Exposition::Family(std::string_view name, std::string_view help, Type type) {
  name_ = name;
  text_ += "# HELP ";
  text_ += name;
  text_ += ' ';
  AppendEscaped(help, false, text_);
  text_ += "\n# TYPE ";
  text_ += name;
  text_ += ' ';
  text_ += Name(type);
  text_ += '\n';
}

template <typename LabelList>
void Exposition::Begin(std::string_view suffix, const LabelList& labels) {
  text_ += name_;
  text_ += suffix;
  bool first = true;
  for (const auto& [name, value] : labels) {
    text_ += std::exchange(first, false) ? '{' : ',';
    text_ += name;
    text_ += "=\"";
    AppendEscaped(value, true, text_);
    text_ += '"';
  }
  if (!first) text_ += '}';
}

void Exposition::End(double value) {
  if (std::isnan(value)) {
    text_ += " NaN\n";
  } else if (std::isinf(value)) {
    text_ += value > 0 ? " +Inf\n" : " -Inf\n";
  } else if (std::trunc(value) == value && std::fabs(value) < 1e15) {
    End(static_cast<int64_t>(value));
  } else {
    fmt::format_to(std::back_inserter(text_), " {}\n", value);
  }
}

void Exposition::End(int64_t value) {
  const fmt::format_int digits(value);
  text_ += ' ';
  text_.append(digits.data(), digits.size());
  text_ += '\n';
}

void Exposition::Sample(LabelViews labels, double value, std::string_view suffix) {
  Begin(suffix, labels);
  End(value);
}

void Exposition::Sample(LabelViews labels, int64_t value, std::string_view suffix) {
  Begin(suffix, labels);
  End(value);
}

void Exposition::Sample(const Labels& labels, double value, std::string_view suffix) {
  Begin(suffix, labels);
  End(value);
}

}  // namespace dohle::metrics
