#include "operator/reconcile/observe/scraping/metrics_parser.h"

#include <algorithm>
#include <cmath>

#include "absl/strings/numbers.h"

namespace dohle::reconcile {
namespace {

void SkipAnyOf(std::string_view characters, std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(characters), text.size()));
}

// Parses a quoted string. `text` must start after the opening quote, and it is advanced past the closing one.
std::optional<std::string> Unquote(std::string_view& text) {
  std::string value;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '"') {
      text.remove_prefix(i + 1);
      return value;
    }
    if (text[i] != '\\') {
      value += text[i];
    } else if (++i < text.size()) {
      value += text[i] == 'n' ? '\n' : text[i];
    }
  }
  return std::nullopt;
}

// Parses the labels at the start of `text`, which begins with the opening brace, and advances `text` past the
// closing one. Returns false if they are malformed.
bool ParseLabels(std::string_view& text, MetricSample& sample) {
  text.remove_prefix(1);
  for (SkipAnyOf(", ", text); !text.starts_with('}'); SkipAnyOf(", ", text)) {
    const size_t equals = text.find("=\"");
    if (equals == std::string_view::npos) return false;
    const std::string_view name = text.substr(0, equals);
    text.remove_prefix(equals + 2);
    std::optional<std::string> value = Unquote(text);
    if (!value) return false;
    sample.labels.emplace_back(name, *std::move(value));
  }
  text.remove_prefix(1);
  return true;
}

std::optional<double> ParseSampleValue(std::string_view text) {
  SkipAnyOf(" ", text);
  text = text.substr(0, text.find_first_of(" \r"));  // A timestamp may follow the value.
  double value = 0;
  if (!absl::SimpleAtod({text.data(), text.size()}, &value) || !std::isfinite(value) || value < 0)
    return std::nullopt;
  return value;
}

}  // namespace

std::string_view MetricSample::Label(std::string_view label) const {
  for (const auto& [key, text] : labels) {
    if (key == label) return text;
  }
  return {};
}

void MetricsParser::Feed(std::string_view piece) {
  for (size_t end = piece.find('\n'); end != std::string_view::npos; end = piece.find('\n')) {
    std::string_view line = piece.substr(0, end);
    if (!partial_line_.empty()) line = partial_line_.append(line.substr(0, kMaxLineBytes));
    if (line.size() <= kMaxLineBytes) ParseLine(line);
    partial_line_.clear();
    piece.remove_prefix(end + 1);
  }
  // One byte beyond the limit is enough to mark the line as too long.
  partial_line_ += piece.substr(0, kMaxLineBytes + 1 - partial_line_.size());
}

void MetricsParser::ParseLine(std::string_view line) {
  // This code runs for every line of a page, and most lines are skipped. It uses a plain loop, because the
  // standard algorithms are slow in the development build, which does not inline them.
  sample_.name = line.substr(0, line.find(' '));
  sample_.name = sample_.name.substr(0, sample_.name.find('{'));
  const size_t length = sample_.name.size();
  const std::string_view* name = names_.data();
  const std::string_view* const end = name + names_.size();
  while (name != end && (name->size() != length || *name != sample_.name)) ++name;
  if (name == end) return;
  line.remove_prefix(sample_.name.size());
  sample_.labels.clear();
  if (line.starts_with('{') && !ParseLabels(line, sample_)) return;
  sample_.value = ParseSampleValue(line);
  on_sample_(sample_);
}

}  // namespace dohle::reconcile
