#include "lib/regex/java_pattern.h"

#include <re2/re2.h>

#include <optional>
#include <vector>

#include "absl/strings/ascii.h"

namespace dohle::regex {
namespace {

// Every `step`-th code point from `first` to `last` is a capital letter, and its small letter follows at
// `distance`. The table covers the modern Latin, Greek and Cyrillic alphabets.
struct CapitalLetters {
  int first, last, step, distance;
};
constexpr CapitalLetters kCapitalLetters[] = {
    {'A', 'Z', 1, 32},     {0xC0, 0xD6, 1, 32},  {0xD8, 0xDE, 1, 32},   {0x100, 0x12E, 2, 1},
    {0x132, 0x136, 2, 1},  {0x139, 0x147, 2, 1}, {0x14A, 0x176, 2, 1},  {0x178, 0x178, 1, -121},
    {0x179, 0x17D, 2, 1},  {0x218, 0x21A, 2, 1}, {0x391, 0x3A1, 1, 32}, {0x3A3, 0x3AB, 1, 32},
    {0x400, 0x40F, 1, 80}, {0x410, 0x42F, 1, 32}};

int ChangeCaseOfLetter(int letter, bool to_upper) {
  for (const CapitalLetters& range : kCapitalLetters) {
    const int capital = to_upper ? letter - range.distance : letter;
    if (capital >= range.first && capital <= range.last && (capital - range.first) % range.step == 0)
      return to_upper ? capital : capital + range.distance;
  }
  return letter;
}

// Java writes a named group as (?<name>...), and RE2 as (?P<name>...).
std::string ToRe2Syntax(std::string_view pattern) {
  std::string converted;
  for (size_t i = 0; i < pattern.size(); ++i) {
    converted += pattern[i];
    if (pattern[i] == '\\' && i + 1 < pattern.size()) {
      converted += pattern[++i];
    } else if (pattern.substr(i).starts_with("(?<")) {
      converted += "?P";
      ++i;
    }
  }
  return converted;
}

RE2::Options QuietRe2Options() {
  RE2::Options options;
  options.set_log_errors(false);
  return options;
}

// Removes a reference such as $1 or ${name} from the start of `rest`, and returns the number of its group.
// As in Apache Kafka, a reference to a group that does not exist is ordinary text.
std::optional<size_t> TakeReference(const RE2& pattern, std::string_view& rest, size_t groups) {
  if (const size_t end = rest.find('}'); rest.starts_with("${") && end != std::string_view::npos) {
    const auto named = pattern.NamedCapturingGroups().find(std::string(rest.substr(2, end - 2)));
    if (named == pattern.NamedCapturingGroups().end()) return std::nullopt;
    rest.remove_prefix(end + 1);
    return static_cast<size_t>(named->second);
  }
  if (rest.front() != '$') return std::nullopt;
  std::optional<size_t> group;
  size_t length = 1;
  for (; length < rest.size() && absl::ascii_isdigit(static_cast<unsigned char>(rest[length])); ++length) {
    const size_t longer = group.value_or(0) * 10 + static_cast<size_t>(rest[length] - '0');
    if (longer >= groups) break;
    group = longer;
  }
  if (group) rest.remove_prefix(length);
  return group;
}

void AppendReplacement(const RE2& pattern, std::string_view rest, const std::vector<re2::StringPiece>& groups,
                       std::string& result) {
  while (!rest.empty()) {
    if (const std::optional<size_t> group = TakeReference(pattern, rest, groups.size())) {
      result.append(groups[*group].begin(), groups[*group].end());
      continue;
    }
    if (rest.front() == '\\' && rest.size() > 1) rest.remove_prefix(1);
    result += rest.front();
    rest.remove_prefix(1);
  }
}

}  // namespace

StatusOr<JavaPattern> JavaPattern::Compile(std::string_view pattern) {
  auto compiled = std::make_shared<const RE2>(ToRe2Syntax(pattern), QuietRe2Options());
  if (compiled->ok()) return JavaPattern(std::move(compiled));
  return InvalidArgumentError("the pattern must have the syntax of RE2 ({})", compiled->error());
}

StatusOr<JavaPattern> JavaPattern::CompileUntrusted(std::string_view pattern) {
  RE2::Options options = QuietRe2Options();
  options.set_max_mem(int64_t{512} * 1024);
  options.set_never_capture(true);
  auto compiled = std::make_shared<const RE2>(ToRe2Syntax(pattern), options);
  if (compiled->ok()) return JavaPattern(std::move(compiled));
  // RE2 appends the offending part of the pattern after a colon.
  std::string reason = compiled->error().substr(0, compiled->error().find(':'));
  if (compiled->error_code() == RE2::ErrorMissingBracket) reason = "missing closing ]";
  if (compiled->error_code() == RE2::ErrorMissingParen) reason = "missing closing )";
  if (compiled->error_code() == RE2::ErrorBadPerlOp) reason = "invalid or unsupported Perl syntax";
  return InvalidArgumentError("{}", reason);
}

size_t JavaPattern::program_size() const { return static_cast<size_t>(compiled_->ProgramSize()); }

bool JavaPattern::Matches(std::string_view text) const {
  return RE2::FullMatch({text.data(), text.size()}, *compiled_);
}

std::string JavaPattern::Replace(std::string_view text, std::string_view replacement, bool all) const {
  std::vector<re2::StringPiece> groups(static_cast<size_t>(compiled_->NumberOfCapturingGroups()) + 1);
  const re2::StringPiece input(text.empty() ? "" : text.data(), text.size());
  std::string result;
  size_t copied = 0;
  size_t from = 0;
  while (from <= text.size() && compiled_->Match(input, from, text.size(), RE2::UNANCHORED, groups.data(),
                                                 static_cast<int>(groups.size()))) {
    const auto start = static_cast<size_t>(groups[0].data() - input.data());
    result += text.substr(copied, start - copied);
    AppendReplacement(*compiled_, replacement, groups, result);
    copied = start + groups[0].size();
    if (!all) break;
    from = groups[0].empty() ? copied + 1 : copied;
  }
  result += text.substr(copied);
  return result;
}

std::string ChangeCase(std::string_view text, bool to_upper) {
  constexpr int kSharpS = 0xDF;
  std::string changed;
  for (size_t i = 0; i < text.size(); ++i) {
    const int byte = static_cast<unsigned char>(text[i]);
    if (byte < 0x80) {
      changed += static_cast<char>(ChangeCaseOfLetter(byte, to_upper));
    } else if ((byte & 0xE0) == 0xC0 && i + 1 < text.size()) {
      const int letter = ChangeCaseOfLetter(((byte & 0x1F) << 6) | (text[++i] & 0x3F), to_upper);
      if (to_upper && letter == kSharpS) {
        changed += "SS";
      } else {
        changed += {static_cast<char>(0xC0 | (letter >> 6)), static_cast<char>(0x80 | (letter & 0x3F))};
      }
    } else {
      changed += text[i];
    }
  }
  return changed;
}

}  // namespace dohle::regex
