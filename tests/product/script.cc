#include "tests/product/script.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "lib/base/text_list.h"
#include "tests/product/checks.h"
#include "tests/product/commands.h"

namespace dohle::product {
namespace {

Status SplitWords(std::string_view line, Step& step) {
  std::vector<std::string> words;
  for (line = Trimmed(line); !line.empty(); line = Trimmed(line)) {
    if (line.front() == '{') {
      step.block = fmt::format("{}\n", line);
      break;
    }
    const bool quoted = line.front() == '"';
    if (quoted) line.remove_prefix(1);
    const size_t end = line.find(quoted ? '"' : ' ');
    if (quoted && end == std::string_view::npos)
      return InvalidArgumentError("line {}: a quotation mark is missing", step.line);
    words.emplace_back(line.substr(0, end));
    line.remove_prefix(end == std::string_view::npos ? line.size() : end + 1);
  }
  if (words.empty()) return InvalidArgumentError("line {}: the command is missing", step.line);
  step.name = words.front();
  step.words.assign(words.begin() + 1, words.end());
  return OkStatus();
}

// Returns the step in one line.
std::string StepText(const Step& step) {
  std::string text = step.name;
  for (const std::string& word : step.words)
    text += word.empty() || word.find(' ') != std::string::npos ? fmt::format(" \"{}\"", word) : " " + word;
  for (const std::string_view line : NonEmptyParts(step.block, '\n'))
    text += fmt::format(" {}", Trimmed(line));
  return text;
}

}  // namespace

StatusOr<std::vector<Step>> ParseScript(std::string_view text) {
  std::vector<Step> steps;
  size_t command_indent = 0, block_indent = 0;
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    const size_t indent = line.find_first_not_of(' ');
    if (indent == std::string_view::npos || line[indent] == '#') continue;
    if (steps.empty() || indent <= command_indent) {
      command_indent = indent;
      block_indent = 0;
      steps.push_back({.line = number});
      DOHLE_RETURN_IF_ERROR(SplitWords(line, steps.back()));
      continue;
    }
    if (block_indent == 0) block_indent = indent;
    if (indent < block_indent) return InvalidArgumentError("line {}: the indentation is wrong", number);
    steps.back().block += fmt::format("{}\n", line.substr(block_indent));
  }
  return steps;
}

StatusOr<absl::Duration> ParseTime(std::string_view word) {
  absl::Duration duration;
  if (word.empty() || !absl::ascii_isdigit(word.front()) ||
      !absl::ParseDuration(std::string(word), &duration))
    return InvalidArgumentError("\"{}\" is not a duration such as 30s", word);
  return duration;
}

Step InnerStep(const Step& step, size_t first) {
  if (first >= step.words.size()) return {.line = step.line};
  const auto name = step.words.begin() + static_cast<ptrdiff_t>(first);
  return {step.line, *name, {name + 1, step.words.end()}, step.block};
}

Script::Script(uint64_t seed) : world_(seed) {
  AddGeneralCommands(*this);
  AddGeneralChecks(*this);
}

Script::~Script() { world_.StopClients(); }

void Script::AddCommand(std::string name, size_t min_words, Action action) {
  DOHLE_CHECK(commands_.emplace(std::move(name), Row{min_words, std::move(action)}).second);
}

void Script::AddCheck(std::string name, size_t min_words, Action check) {
  DOHLE_CHECK(checks_.emplace(std::move(name), Row{min_words, std::move(check)}).second);
}

void Script::AtEnd(std::function<Status()> action) { at_end_.push_back(std::move(action)); }

void Script::Keep(std::shared_ptr<void> state) { kept_.push_back(std::move(state)); }

void Script::Remember(const std::string& name, std::string value) { values_[name] = std::move(value); }

std::string Script::Expand(std::string text) const {
  for (size_t at = 0; (at = text.find('$', at)) != std::string::npos;) {
    size_t end = at + 1;
    while (end < text.size() && (absl::ascii_isalnum(text[end]) || text[end] == '_')) ++end;
    const auto value = values_.find(text.substr(at + 1, end - at - 1));
    if (value == values_.end()) {
      at = end;
      continue;
    }
    text.replace(at, end - at, value->second);
    at += value->second.size();
  }
  return text;
}

Status Script::Call(const Rows& rows, std::string_view what, Step step) {
  const auto row = rows.find(step.name);
  if (row == rows.end()) return InvalidArgumentError("there is no {} \"{}\"", what, step.name);
  if (step.words.size() < row->second.min_words)
    return InvalidArgumentError("the {} {} needs at least {} words", what, step.name, row->second.min_words);
  for (std::string& word : step.words) word = Expand(std::move(word));
  return row->second.action(step);
}

Status Script::Run(std::string_view text) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<Step> steps, ParseScript(text));
  for (const Step& step : steps) {
    const std::string shown = Expand(StepText(step));
    world_.Note("> " + shown);
    const Status status = Run(step);
    if (!status.ok())
      return MakeStatus(status.code(), "line {} ({:.120}): {}", step.line, shown, Message(status));
  }
  return OkStatus();
}

Status Script::Run(const Step& step) {
  const Status status = Call(commands_, "command", step);
  return world_.failure().ok() ? status : world_.failure();
}

Status Script::Check(const Step& step) { return Call(checks_, "check", step); }

Status Script::Finish() {
  // A function may add further ones.
  for (size_t i = 0; i < at_end_.size(); ++i) {
    const std::function<Status()> action = at_end_[i];
    const Status status = action();
    DOHLE_RETURN_IF_ERROR(world_.failure());
    DOHLE_RETURN_IF_ERROR(status);
  }
  return OkStatus();
}

}  // namespace dohle::product
