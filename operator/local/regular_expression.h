// Regular expressions in the subset of RE2's syntax that schemas and CEL rules use: literals, '.', character
// classes, \d \w \s and their negations, groups, alternatives, * + ? {n,m}, ^ and $.
//
// Matching works on bytes, not on characters. It never backtracks, so its time is bounded by the product of
// the sizes of the pattern and the text. An instance is immutable and may be used on any thread.
#pragma once

#include <bitset>
#include <cstdint>
#include <string_view>
#include <vector>

#include "lib/base/status.h"

namespace dohle::local {

class RegularExpression {
 public:
  // Returns kInvalidArgument if `pattern` is malformed, uses unsupported syntax or is too large.
  static StatusOr<RegularExpression> Parse(std::string_view pattern);

  // Returns true if any substring of `text` matches.
  bool MatchesPartOf(std::string_view text) const;

 private:
  friend class RegularExpressionCompiler;
  struct Step {
    enum class Kind { kByte, kSplit, kBegin, kEnd, kMatch };
    Kind kind = Kind::kMatch;
    std::bitset<256> bytes;
    uint32_t next = 0;
    uint32_t other = 0;  // The second successor of a kSplit step.
  };
  std::vector<Step> steps_;
};

}  // namespace dohle::local
