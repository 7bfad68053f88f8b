// An interpreter for the subset of the Common Expression Language that the validation rules of our CRDs use
// (x-kubernetes-validations). Values are JSON, and types are checked during evaluation. A CelProgram is
// immutable and may be used on any thread.
//
// The subset consists of:
// - literals (decimal integers, strings in single quotes, true, false and lists), self and oldSelf;
// - field selection, has(), `in`, comparisons, %, and the logical and conditional operators;
// - the macros all, exists and exists_one;
// - the functions size, matches (with a literal pattern), startsWith, type and isQuantity.
//
// Local mode evaluates no other CRDs, so add syntax or a function here when one of our rules needs it.
//
// As in CEL, an error in one operand of && or || is ignored if the other operand determines the result.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "operator/k8s/json.h"

namespace dohle::local {

inline constexpr size_t kMaxCelBytes = 16384;
inline constexpr int kMaxCelDepth = 64;
inline constexpr int kMaxCelCost = 1'000'000;  // The limit for the steps of one evaluation.

struct CelNode;

class CelProgram {
 public:
  // Returns kInvalidArgument if `text` is malformed, or if it uses syntax, a function or a variable that
  // is not supported. The tests parse every rule of our CRDs, so they detect such a rule.
  static StatusOr<CelProgram> Parse(std::string_view text);

  // Returns true if the expression refers to oldSelf. Such a transition rule applies only to updates.
  bool uses_old_self() const { return uses_old_self_; }

  // Evaluates a rule. `old_self` may be null. Returns kInvalidArgument if the result is not a boolean or the
  // evaluation fails, for example on a missing field, a wrong type or a division by zero. Returns
  // kResourceExhausted after kMaxCelCost steps.
  StatusOr<bool> Evaluate(const k8s::Json& self, const k8s::Json* old_self) const;

 private:
  std::shared_ptr<const CelNode> root_;
  bool uses_old_self_ = false;
};

}  // namespace dohle::local
