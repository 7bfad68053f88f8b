// Decodes the data of a Secret. The function is pure and may be called on any thread.
#pragma once

#include <map>
#include <string>

#include "operator/k8s/json.h"

namespace dohle::k8s {

// Returns the decoded values of `secret` by key. It accepts any JSON, and omits values that are not base64.
std::map<std::string, std::string> DecodedSecretData(const Json& secret);

}  // namespace dohle::k8s
