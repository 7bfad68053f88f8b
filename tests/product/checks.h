// The checks that every scenario has, and the notation that they share. README.md lists them.
#pragma once

#include <string>
#include <string_view>

#include "tests/product/script.h"

namespace dohle::product {

struct ObjectWord {
  std::string kind;
  std::string name;
};
// Reads a word such as "Cluster/main". Returns kInvalidArgument if the kind is unknown.
StatusOr<ObjectWord> ParseObjectWord(std::string_view word);

// Returns the value at a path such as a.b[0].c, a[type=Ready].c or a[dohle.dev/key]. A last part # stands for the
// length. A string is returned as it is, other values as JSON, and a missing value as "null".
std::string ValueAt(const k8s::Json& object, std::string_view path);

// Returns OK if `actual OPERATION expected` holds, and otherwise an error that shows `actual`. The operations are
// ==, != and contains for texts, and <, <=, > and >= for numbers.
Status Compare(std::string_view actual, std::string_view operation, std::string_view expected);

// Also adds the commands that remember values and events for the checks.
void AddGeneralChecks(Script& script);

}  // namespace dohle::product
