// DOHLE_RULE(name) marks the place where a safety rule of lib/base/rules.inc applies:
//
//   if (lacks_committed_records && DOHLE_RULE(join_caught_up)) return std::nullopt;
//
// When you read the product, take the expression as `true`. Only a test can make it false, with the WithoutRule of
// lib/base/testing/without_rule.h, to prove that the tests notice a missing rule.
//
// In the preset `dist`, the expression is the constant `true`. In the other builds, it loads one byte, and an unknown
// name does not compile. Any thread may evaluate it. Keep it out of the argument of DOHLE_CHECK, whose text would carry
// the name into the released programs.
#pragma once

#ifdef DOHLE_NO_RULE_SWITCHES

#define DOHLE_RULE(name) true

#else

#include <cstdint>

namespace dohle {

// Identifies a rule in tests. The enumerators are spelt as in rules.inc, so that one search finds all uses of a rule.
enum class RuleId : uint8_t {
#define DOHLE_DEFINE_RULE(name) name,
#include "lib/base/rules.inc"
#undef DOHLE_DEFINE_RULE
  kCount
};

namespace internal {
// The index is a RuleId. Only WithoutRule writes to this array.
inline constinit bool g_disabled_rules[static_cast<int>(RuleId::kCount)] = {};
}  // namespace internal

}  // namespace dohle

#define DOHLE_RULE(name) (!::dohle::internal::g_disabled_rules[static_cast<int>(::dohle::RuleId::name)])

#endif
