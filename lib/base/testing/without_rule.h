// Lets a test run the product without one of the safety rules of lib/base/rules.inc.
#pragma once

#include <string_view>
#include <utility>

#include "lib/base/rule.h"
#include "lib/base/status.h"

#ifdef DOHLE_NO_RULE_SWITCHES
#error \
    "The tests must be able to disable rules. Configure with -DDOHLE_RULE_SWITCHES=ON, or use the preset `release`."
#endif

namespace dohle {

// Disables a rule for as long as the object exists:
//
//   const WithoutRule without(RuleId::join_caught_up);
//
// The change applies at once to all nodes in the process, and a child process inherits it. The objects may be nested.
// No other thread may evaluate the rule while one of them is created or destroyed.
class [[nodiscard]] WithoutRule {
 public:
  explicit WithoutRule(RuleId rule)
      : disabled_(internal::g_disabled_rules[static_cast<int>(rule)]),
        was_disabled_(std::exchange(disabled_, true)) {}
  ~WithoutRule() { disabled_ = was_disabled_; }
  WithoutRule(const WithoutRule&) = delete;
  WithoutRule& operator=(const WithoutRule&) = delete;

 private:
  bool& disabled_;
  const bool was_disabled_;
};

// Returns the name that `rule` has in rules.inc.
inline std::string_view NameOfRule(RuleId rule) {
  static constexpr std::string_view kNames[] = {
#define DOHLE_DEFINE_RULE(name) #name,
#include "lib/base/rules.inc"
#undef DOHLE_DEFINE_RULE
  };
  return kNames[static_cast<int>(rule)];
}

// Returns the rule that has this name in rules.inc, or kInvalidArgument if there is none.
inline StatusOr<RuleId> RuleNamed(std::string_view name) {
  for (int index = 0; index < static_cast<int>(RuleId::kCount); ++index) {
    if (const auto rule = static_cast<RuleId>(index); NameOfRule(rule) == name) return rule;
  }
  return InvalidArgumentError("No safety rule is named \"{}\". Use a name from lib/base/rules.inc.", name);
}

}  // namespace dohle
