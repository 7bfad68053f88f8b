// The label selectors and field selectors of lists and watches. An instance is immutable and may be used on
// any thread.
//
// A selector is a comma-separated list of requirements. For labels, they have the forms "a=b", "a==b",
// "a!=b", "a in (b,c)", "a notin (b,c)", "a" and "!a". For fields, they have the forms "path=value",
// "path==value" and "path!=value", where the path may lead to any string in the object.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "operator/k8s/client.h"
#include "operator/k8s/json.h"

namespace dohle::local {

class ObjectSelector {
 public:
  // Returns kInvalidArgument if a selector is malformed or too long.
  static StatusOr<ObjectSelector> Parse(const k8s::Selector& selector);
  // Creates a selector from a map of labels such as {"app": "x"}. A value that is not a string never matches.
  // If `labels` is empty or is not a map, the selector matches every object.
  static ObjectSelector FromMap(const k8s::Json& labels);

  bool Matches(const k8s::Json& object) const;
  // Returns true if the selector has no requirements, so that every object matches.
  bool MatchesAll() const { return requirements_.empty(); }

 private:
  enum class Operator { kIn, kNotIn, kExists, kExistsNot };
  struct Requirement {
    bool is_field = false;
    std::string key;
    Operator op = Operator::kIn;
    std::vector<std::string> values;
  };
  static StatusOr<Requirement> ParseLabel(std::string_view text);
  static StatusOr<Requirement> ParseField(std::string_view text);

  std::vector<Requirement> requirements_;
};

}  // namespace dohle::local
