#include "lib/tls/principal_mapper.h"

#include <optional>

#include "lib/base/java_text.h"
#include "lib/regex/java_pattern.h"

namespace dohle::tls {
namespace {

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

}  // namespace

class PrincipalMapper::Rule {
 public:
  regex::JavaPattern pattern;
  std::string replacement;
  char flag;
};

StatusOr<PrincipalMapper> PrincipalMapper::Parse(std::string_view rules) {
  constexpr std::string_view kRulePrefix = "RULE:";
  PrincipalMapper mapper;
  std::string_view rest = JavaTrim(rules);
  while (!rest.empty()) {
    const std::string_view start = rest;
    const auto invalid = [&](std::string_view reason) {
      return InvalidArgumentError("the rule at \"{}\" is invalid: {}", start, reason);
    };
    if (rest.starts_with(kRulePrefix)) {
      rest.remove_prefix(kRulePrefix.size());
      const std::optional<std::string_view> pattern = TakeUntilSlash(rest);
      const std::optional<std::string_view> replacement = TakeUntilSlash(rest);
      if (!pattern || !replacement) return invalid("it must have the form RULE:pattern/replacement/");
      const StatusOr<regex::JavaPattern> compiled = regex::JavaPattern::Compile(*pattern);
      if (!compiled.ok()) return invalid(Message(compiled.status()));
      mapper.rules_.push_back(std::make_shared<const Rule>(
          Rule{*compiled, std::string(*replacement), rest.empty() ? ' ' : rest.front()}));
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
    if (!rule->pattern.Matches(distinguished_name)) continue;
    const std::string name = rule->pattern.Replace(distinguished_name, rule->replacement, /*all=*/true);
    return rule->flag == 'L' || rule->flag == 'U' ? regex::ChangeCase(name, rule->flag == 'U') : name;
  }
  return MakeStatus(StatusCode::kUnauthenticated, "no rule in ssl.principal.mapping.rules matches {}",
                    distinguished_name);
}

}  // namespace dohle::tls
