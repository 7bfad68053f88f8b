#include "lib/kerberos/name_rules.h"

#include <algorithm>
#include <utility>

#include "lib/base/java_text.h"

namespace dohle::kerberos {
namespace {

bool TakePrefix(std::string_view& rest, std::string_view prefix) {
  if (!rest.starts_with(prefix)) return false;
  rest.remove_prefix(prefix.size());
  return true;
}

// Removes the text up to and including `end` from `rest`, and returns it without `end`.
StatusOr<std::string_view> TakeUntil(std::string_view& rest, char end) {
  const size_t at = rest.find(end);
  if (at == std::string_view::npos) return InvalidArgumentError("a '{}' is missing", end);
  const std::string_view part = rest.substr(0, at);
  rest.remove_prefix(at + 1);
  return part;
}

StatusOr<regex::JavaPattern> TakePattern(std::string_view& rest, char end) {
  DOHLE_ASSIGN_OR_RETURN(const std::string_view pattern, TakeUntil(rest, end));
  return regex::JavaPattern::Compile(pattern);
}

// Replaces $0, $1 and so on by `parts`. Returns no value if the format refers to a part that does not exist.
std::optional<std::string> ExpandFormat(std::string_view format, const std::vector<std::string_view>& parts) {
  std::string result;
  for (size_t at = format.find('$'); at != std::string_view::npos; at = format.find('$')) {
    result += format.substr(0, at);
    format.remove_prefix(at + 1);
    const std::string_view digits = format.substr(0, format.find_first_not_of("0123456789"));
    const std::optional<int32_t> index = ParseJavaInt(digits);
    if (!index || static_cast<size_t>(*index) >= parts.size()) return std::nullopt;
    result += parts[static_cast<size_t>(*index)];
    format.remove_prefix(digits.size());
  }
  return result.append(format);
}

// Returns the realm and the components, or nothing for another form. A backslash would escape a separator.
std::vector<std::string_view> SplitPrincipal(std::string_view principal) {
  if (std::ranges::count(principal, '@') != 1 || std::ranges::count(principal, '/') > 1 ||
      std::ranges::count(principal, '\\') > 0 || !IsUtf8(principal)) {
    return {};
  }
  const size_t at = principal.find('@');
  const size_t slash = principal.find('/');
  const std::string_view realm = principal.substr(at + 1);
  if (slash == std::string_view::npos) return {realm, principal.substr(0, at)};
  if (slash > at) return {};
  return {realm, principal.substr(0, slash), principal.substr(slash + 1, at - slash - 1)};
}

}  // namespace

StatusOr<NameRules::Rule> NameRules::ParseRule(std::string_view rest) {
  Rule rule;
  rule.is_default = rest == "DEFAULT";
  if (rule.is_default) return rule;
  if (!TakePrefix(rest, "RULE:[")) return InvalidArgumentError("it must be DEFAULT or start with RULE:[");
  DOHLE_ASSIGN_OR_RETURN(const std::string_view count, TakeUntil(rest, ':'));
  const int32_t components = ParseJavaInt(count).value_or(-1);
  if (components < 0 || components > 255)
    return InvalidArgumentError("the number of components must follow the bracket");
  rule.components = static_cast<size_t>(components);
  DOHLE_ASSIGN_OR_RETURN(rule.format, TakeUntil(rest, ']'));
  if (!ExpandFormat(rule.format, std::vector<std::string_view>(rule.components + 1)))
    return InvalidArgumentError("its format may refer only to $0 up to ${}", components);
  if (TakePrefix(rest, "(")) {
    DOHLE_ASSIGN_OR_RETURN(rule.filter, TakePattern(rest, ')'));
  }
  if (TakePrefix(rest, "s/")) {
    DOHLE_ASSIGN_OR_RETURN(rule.from, TakePattern(rest, '/'));
    DOHLE_ASSIGN_OR_RETURN(rule.to, TakeUntil(rest, '/'));
    rule.replace_all = TakePrefix(rest, "g");
  }
  TakePrefix(rest, "/");
  rule.to_lower = rest == "L";
  rule.to_upper = rest == "U";
  if (rest.empty() || rule.to_lower || rule.to_upper) return rule;
  return InvalidArgumentError("\"{}\" is not expected", rest);
}

StatusOr<NameRules> NameRules::Parse(const std::vector<std::string>& rules) {
  NameRules parsed;
  for (const std::string& text : rules) {
    if (text.empty()) continue;
    StatusOr<Rule> rule = ParseRule(text);
    if (!rule.ok()) {
      return InvalidArgumentError("the rule \"{}\" is invalid: {}", text, Message(rule.status()));
    }
    parsed.rules_.push_back(*std::move(rule));
  }
  return parsed;
}

std::optional<std::string> NameRules::Rule::Apply(const std::vector<std::string_view>& parts) const {
  if (is_default) return std::string(parts[1]);
  if (parts.size() != components + 1) return std::nullopt;
  std::string name = ExpandFormat(format, parts).value_or("");
  if (filter && !filter->Matches(name)) return std::nullopt;
  if (from) name = from->Replace(name, to, replace_all);
  return to_lower || to_upper ? regex::ChangeCase(name, to_upper) : name;
}

StatusOr<std::string> NameRules::Map(std::string_view principal, std::string_view default_realm) const {
  const std::vector<std::string_view> parts = SplitPrincipal(principal);
  if (parts.empty()) return absl::UnauthenticatedError("it is neither name@REALM nor name/host@REALM");
  for (const Rule& rule : rules_) {
    if (rule.is_default && (default_realm.empty() || parts[0] != default_realm)) continue;
    std::optional<std::string> name = rule.Apply(parts);
    if (!name) continue;
    if (!name->empty() && name->find_first_of("/@") == std::string::npos) return *std::move(name);
    return absl::UnauthenticatedError("the result of its rule is empty or contains '/' or '@'");
  }
  return absl::UnauthenticatedError("no rule in sasl.kerberos.principal.to.local.rules matches it");
}

}  // namespace dohle::kerberos
