#include "operator/api/regular_expression.h"

#include <re2/re2.h>

#include <string>

#include "lib/base/check.h"

namespace dohle::api {
namespace {

constexpr size_t kMaxPatternBytes = 4096;

Status InvalidPatternError(std::string_view pattern, std::string_view reason) {
  return InvalidArgumentError("not a regular expression: {}: {}", pattern, reason);
}

}  // namespace

StatusOr<RegularExpression> RegularExpression::Parse(std::string_view pattern) {
  if (pattern.size() > kMaxPatternBytes)
    return InvalidPatternError(pattern.substr(0, 100), "the pattern is too long");
  RE2::Options options;
  options.set_log_errors(false);  // RE2 would write to standard error, outside the operator's log.
  RegularExpression expression;
  expression.compiled_ = std::make_shared<const RE2>(std::string(pattern), options);
  if (!expression.compiled_->ok()) return InvalidPatternError(pattern, expression.compiled_->error());
  return expression;
}

RegularExpression RegularExpression::Constant(std::string_view pattern) {
  const StatusOr<RegularExpression> expression = Parse(pattern);
  DOHLE_CHECK(expression.ok());
  return *expression;
}

bool RegularExpression::MatchesPartOf(std::string_view text) const {
  return RE2::PartialMatch({text.data(), text.size()}, *compiled_);
}

}  // namespace dohle::api
