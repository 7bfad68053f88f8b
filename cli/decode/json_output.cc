#include "cli/decode/json_output.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "cli/core/report.h"
#include "lib/base/check.h"
#include "lib/base/java_text.h"
#include "operator/k8s/json.h"

namespace dohle::decode {

JsonOutput::JsonOutput(size_t encoded_bytes)
    : max_bytes_(std::min<size_t>((64 << 10) + 256 * encoded_bytes, 16 << 20)) {}

void JsonOutput::Fail(std::string_view reason) {
  if (ok()) status_ = InvalidArgumentError("{}", reason);
}

bool JsonOutput::BeginValue() {
  CheckSize();
  if (ok() && !text_.empty() && text_.back() != '[' && text_.back() != '{' && text_.back() != ':')
    text_ += ',';
  return ok();
}

void JsonOutput::CheckSize() {
  if (ok() && text_.size() > max_bytes_) Fail("its JSON would be too large");
}

void JsonOutput::Open(char bracket) {
  if (++depth_ > k8s::kMaxJsonNesting) Fail(fmt::format("it has more than {} levels", k8s::kMaxJsonNesting));
  if (BeginValue()) text_ += bracket;
}

void JsonOutput::Close(char bracket) {
  DOHLE_CHECK(depth_ > 0);
  --depth_;
  if (ok()) text_ += bracket;
}

void JsonOutput::Key(std::string_view text) {
  String(text);
  if (ok()) text_ += ':';
}

void JsonOutput::String(std::string_view text) {
  if (!IsUtf8(text)) Fail("a string is not valid UTF-8");
  if (BeginValue()) cli::AppendJsonString(text, text_);
}

void JsonOutput::Bytes(std::string_view bytes) { String(absl::Base64Escape({bytes.data(), bytes.size()})); }

void JsonOutput::Literal(std::string_view text) {
  if (BeginValue()) text_ += text;
}

void JsonOutput::Float(float number) {
  if (!std::isfinite(number)) return Double(number);
  Literal(fmt::format("{}", number));
}

void JsonOutput::Double(double number) {
  if (std::isfinite(number)) return Literal(fmt::format("{}", number));
  String(std::isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity");
}

void JsonOutput::Document(std::string_view text) {
  // The parser would accept a byte order mark, and ignore everything after a zero byte.
  if (text.starts_with('\xef') || text.find('\0') != text.npos || k8s::ReadJson(text).is_discarded())
    return Fail(fmt::format("it is not valid JSON of at most {} levels", k8s::kMaxJsonNesting));
  if (!BeginValue()) return;
  std::string compact;
  bool in_string = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (in_string || c > ' ') compact += c;
    if (c == '\\') compact += text[++i];
    if (c == '"') in_string = !in_string;
  }
  text_ += cli::Printable(compact);  // JSON permits DEL and the C1 controls in a string.
}

StatusOr<std::string> JsonOutput::Finish() && {
  DOHLE_CHECK(depth_ == 0);
  CheckSize();
  if (!ok()) return status_;
  return std::move(text_);
}

}  // namespace dohle::decode
