// Regular expressions with the syntax of RE2, which Kubernetes also uses in schemas and CEL rules. This is
// the operator's only adapter for the RE2 library.
//
// Patterns and texts are UTF-8, and matching takes linear time. An instance is immutable, cheap to copy, and
// may be used on any thread.
#pragma once

#include <memory>
#include <string_view>

#include "lib/base/status.h"

namespace re2 {
class RE2;
}

namespace dohle::api {

class RegularExpression {
 public:
  // Compiles `pattern`. Returns kInvalidArgument if it is malformed or too large.
  static StatusOr<RegularExpression> Parse(std::string_view pattern);
  // Compiles a pattern that is a constant of the program. Aborts if the pattern is invalid.
  static RegularExpression Constant(std::string_view pattern);

  // Returns true if any substring of `text` matches. Anchor the pattern with ^ and $ to match the whole text.
  bool MatchesPartOf(std::string_view text) const;

 private:
  RegularExpression() = default;

  std::shared_ptr<const re2::RE2> compiled_;
};

}  // namespace dohle::api
