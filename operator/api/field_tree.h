// Presents the description of a spec (fields.h) as a tree, for code that walks JSON instead of the structs.
// The function is pure and may be called on any thread.
#pragma once

#include <vector>

#include "operator/api/fields.h"
#include "operator/api/kinds.h"

namespace dohle::api {

struct FieldNode {
  enum class Shape {
    kValue,           // A scalar, a map, or a value of one of Kubernetes' own types.
    kGroup,           // An object whose absence means the same as an object without fields.
    kOptionalObject,  // An object whose presence has a meaning.
    kList,            // A list of objects.
  };

  Field field;
  Shape shape = Shape::kValue;
  std::vector<FieldNode> children;  // The fields of the object, or of each item of the list.
};

// Returns the node of the field `spec`.
FieldNode SpecTree(const Kind& kind);

}  // namespace dohle::api
