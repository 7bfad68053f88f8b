// Lets a scenario run without one of the safety rules of the brokers or of the operator.
#pragma once

#include "tests/product/script.h"

namespace dohle::product::promises {

// The environment variable that names the rule.
inline constexpr char kWithoutRuleVariable[] = "DOHLE_SIM_WITHOUT";

// This Extension disables that rule. It does nothing if the variable is unset, and aborts if the name is unknown.
void DisableRule(Script& script);

}  // namespace dohle::product::promises
