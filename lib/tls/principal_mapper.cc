#include "lib/tls/principal_mapper.h"

#include <re2/re2.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "lib/base/java_text.h"

namespace dohle::tls {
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

// Removes the text up to and including the first unescaped slash from `rest`, and returns it without the
// slash.
std::optional<std::string_view> TakeUntilSlash(std::string_view& rest) {
  for (size_t i = 0; i < rest.size(); i += rest[i] == '\\' ? 2 : 1) {
    if (rest[i] != '/') continue;
    const std::string_view part = rest.substr(0, i);
    rest.remove_prefix(i + 1);
    return part;
  }
  return std::nullopt;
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

}  // namespace

class PrincipalMapper::Rule {
 public:
  Rule(std::string_view pattern, std::string_view replacement, char flag)
      : pattern_(ToRe2Syntax(pattern), QuietRe2Options()), replacement_(replacement), flag_(flag) {}

  const RE2& pattern() const { return pattern_; }

  // Works like Java's String.replaceAll(), which also replaces an empty match that follows another match.
  std::string Apply(std::string_view name) const {
    std::vector<re2::StringPiece> groups(static_cast<size_t>(pattern_.NumberOfCapturingGroups()) + 1);
    const re2::StringPiece text(name.empty() ? "" : name.data(), name.size());
    std::string result;
    size_t copied = 0;
    size_t from = 0;
    while (from <= name.size() && pattern_.Match(text, from, name.size(), RE2::UNANCHORED, groups.data(),
                                                 static_cast<int>(groups.size()))) {
      const auto start = static_cast<size_t>(groups[0].data() - text.data());
      result += name.substr(copied, start - copied);
      AppendReplacement(groups, result);
      copied = start + groups[0].size();
      from = groups[0].empty() ? copied + 1 : copied;
    }
    result += name.substr(copied);
    return flag_ == 'L' || flag_ == 'U' ? ChangeCase(result, flag_ == 'U') : result;
  }

 private:
  // Removes a reference such as $1 or ${name} from the start of `rest`, and returns the number of its group.
  // As in Apache Kafka, a reference to a group that does not exist is ordinary text.
  std::optional<size_t> TakeReference(std::string_view& rest, size_t groups) const {
    if (const size_t end = rest.find('}'); rest.starts_with("${") && end != std::string_view::npos) {
      const auto named = pattern_.NamedCapturingGroups().find(std::string(rest.substr(2, end - 2)));
      if (named == pattern_.NamedCapturingGroups().end()) return std::nullopt;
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

  void AppendReplacement(const std::vector<re2::StringPiece>& groups, std::string& result) const {
    std::string_view rest = replacement_;
    while (!rest.empty()) {
      if (const std::optional<size_t> group = TakeReference(rest, groups.size())) {
        result.append(groups[*group].begin(), groups[*group].end());
        continue;
      }
      if (rest.front() == '\\' && rest.size() > 1) rest.remove_prefix(1);
      result += rest.front();
      rest.remove_prefix(1);
    }
  }

  const RE2 pattern_;
  const std::string replacement_;
  const char flag_;
};

StatusOr<PrincipalMapper> PrincipalMapper::Parse(std::string_view rules) {
  constexpr std::string_view kRulePrefix = "RULE:";
  PrincipalMapper mapper;
  std::string_view rest = JavaTrim(rules);
  while (!rest.empty()) {
    const std::string_view start = rest;
    const auto invalid = [&](std::string_view reason) {
      return MakeStatus(StatusCode::kInvalidArgument, "the rule at \"{}\" is invalid: {}", start, reason);
    };
    if (rest.starts_with(kRulePrefix)) {
      rest.remove_prefix(kRulePrefix.size());
      const std::optional<std::string_view> pattern = TakeUntilSlash(rest);
      const std::optional<std::string_view> replacement = TakeUntilSlash(rest);
      if (!pattern || !replacement) return invalid("it must have the form RULE:pattern/replacement/");
      auto rule = std::make_shared<const Rule>(*pattern, *replacement, rest.empty() ? ' ' : rest.front());
      if (!rule->pattern().ok())
        return invalid("the pattern must have the syntax of RE2 (" + rule->pattern().error() + ")");
      mapper.rules_.push_back(std::move(rule));
    } else if (const std::string_view word = JavaTrim(rest.substr(0, rest.find(','))); word == "DEFAULT") {
      mapper.rules_.push_back(nullptr);
    } else if (!word.empty()) {
      return invalid("it must be DEFAULT or start with RULE:");
    }
    const size_t comma = rest.find(',');
    rest = comma == std::string_view::npos ? std::string_view() : JavaTrim(rest.substr(comma + 1));
  }
  return mapper;
}

StatusOr<std::string> PrincipalMapper::Map(std::string_view distinguished_name) const {
  for (const std::shared_ptr<const Rule>& rule : rules_) {
    if (rule == nullptr) return std::string(distinguished_name);
    if (RE2::FullMatch({distinguished_name.data(), distinguished_name.size()}, rule->pattern()))
      return rule->Apply(distinguished_name);
  }
  return MakeStatus(StatusCode::kUnauthenticated, "no rule in ssl.principal.mapping.rules matches {}",
                    distinguished_name);
}

}  // namespace dohle::tls
