// Adapts the operator's advice to a machine without Kubernetes.
//
// The operator writes every message for Kubernetes, and local mode passes all text through these functions on its
// way to the user: the log, the live table and the stored objects. tests/docs/test_advice.py searches the operator
// for commands that they cannot adapt. The functions are pure.
#pragma once

#include <string>
#include <string_view>

#include "operator/k8s/json.h"

namespace dohle {

// Makes the commands in `text` start with `tool`, which is a command line such as "dohle --local DIR".
std::string LocalAdvice(std::string_view text, const std::string& tool);

// Does the same for the status of `object`, or for its note if it is an Event.
void AdaptAdviceIn(k8s::Json& object, const std::string& tool);

}  // namespace dohle
