// The table of the supported forms of Apache Kafka's scripts. docs/reference/kafka-scripts.md describes it.
//
// Patterns match the words of a script after each flag has been joined with its value, as in "--topic=orders".
// A pattern that ends with '=' matches any remainder, which is its value. Other patterns must match exactly.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/core/command_spec.h"
#include "cli/core/report.h"

namespace dohle::cli {

struct ScriptRule {
  std::string_view patterns;  // Alternatives, which are separated by spaces.
  // The words for dohle, which the value follows. If it is empty, the matching word has no effect. "--" makes
  // the value an argument. "=" passes the whole word to the form's `steps`.
  std::string_view words = {};
  bool is_list = false;  // If true, the rule applies to each element of a value such as "a=1,b=[2,3]".
};

struct ScriptForm {
  std::string_view script;
  std::string_view selectors;  // The patterns that must all match, separated by spaces.
  std::string_view command;
  std::string_view defaults = {};  // Flags for dohle, which the rules may override.
  std::vector<ScriptRule> rules = {};
  std::string (*format)(const Report&) = nullptr;  // If it is null, the command prints its own output.
  // If this is set, it runs instead of `command`, which is then only named as advice. See script_steps.h.
  const CommandSpec* steps = nullptr;
};

// Returns the forms, grouped by script. The first form whose selectors match applies.
std::vector<ScriptForm> ScriptForms();

}  // namespace dohle::cli
