// The label selectors and field selectors of lists and watches. An instance is immutable and may be used on
// any thread.
//
// A selector is a comma-separated list of requirements. Only the operator and the plugin send selectors, so
// only the simple forms are supported: "a=b", "a" and "!a" for labels, and "path=value" for fields, where the
// path may lead to any string in the object.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "operator/k8s/client.h"
#include "operator/k8s/json.h"

namespace dohle::local {

class ObjectSelector {
 public:
  // Returns kInvalidArgument if a selector is malformed, unsupported or too long.
  static StatusOr<ObjectSelector> Parse(const k8s::Selector& selector);

  bool Matches(const k8s::Json& object) const;
  // Returns true if the selector has no requirements, so that every object matches.
  bool MatchesAll() const { return requirements_.empty(); }

 private:
  struct Requirement {
    bool is_field = false;
    bool negated = false;
    std::string key;
    std::optional<std::string> value;  // If it is unset, the label may have any value.
  };

  std::vector<Requirement> requirements_;
};

}  // namespace dohle::local
