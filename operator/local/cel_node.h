// The syntax tree of a CEL expression. cel_parser.cc builds it, and cel.cc evaluates it.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "operator/api/regular_expression.h"

namespace dohle::local {

struct CelNode {
  enum class Kind {
    kLiteral,
    kName,     // `name`
    kSelect,   // parts[0].name
    kHas,      // has(parts[0].name)
    kList,     // [parts...]
    kLogical,  // parts[0] && parts[1], or the same with ||
    kTernary,  // parts[0] ? parts[1] : parts[2]
    kCall,     // The function or operator `name`. The receiver of a method is parts[0].
    kMacro,    // parts[0].name(variable, parts[1])
  };
  Kind kind = Kind::kLiteral;
  std::string name;
  std::vector<CelNode> parts;
  std::string variable;
  nlohmann::json literal;
  std::optional<api::RegularExpression> expression;  // The compiled pattern of matches().
};

// Parses `text`, and sets `*uses_old_self` to whether it refers to oldSelf. Returns kInvalidArgument with the
// position of a syntax error or of an unsupported function or variable.
StatusOr<CelNode> ParseCel(std::string_view text, bool* uses_old_self);

}  // namespace dohle::local
