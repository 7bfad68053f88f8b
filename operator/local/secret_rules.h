// The API server's rules for Secrets. The functions are pure and may be called on any thread.
#pragma once

#include "lib/base/status.h"
#include "operator/k8s/json.h"

namespace dohle::local {

// The admission rule for Secrets (see object_registry.h). It moves stringData into data, sets the default
// type, and validates the keys and the values. Its errors never contain a value.
Status AdmitSecret(k8s::Json& secret, const k8s::Json* before);

// Replaces the values of `secret` with empty strings, and removes the copy that `kubectl apply` may have
// left in an annotation.
void RedactSecret(k8s::Json& secret);

}  // namespace dohle::local
