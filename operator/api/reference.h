// Generates docs/crd-reference.md, which documents every field of the custom resources.
#pragma once

#include <string>

namespace dohle::api {

// Returns the reference as Markdown. The function is pure and may be called on any thread.
std::string CrdReference();

}  // namespace dohle::api
