// Validation errors in the API server's wording, such as "spec.partitions: Invalid value: 0: must be at least
// 1". The errors can be attached to a Status, so that a caller with the manifest's text can find their lines.
// The functions are pure and may be called on any thread.
#pragma once

#include <string>
#include <vector>

#include "lib/base/error_cause.h"
#include "lib/base/status.h"

namespace dohle::local {

inline constexpr size_t kMaxAdmissionErrors = 20;  // Further errors are only counted.

struct AdmissionError {
  std::string path;     // For example "spec.listeners[0].port". Empty for the whole object.
  std::string message;  // For example "Invalid value: 0: must be at least 1".
};

// Returns kInvalidArgument with the errors in its message and in a payload, or OK if there are none.
Status StatusOf(const std::vector<AdmissionError>& errors);
// Returns the errors that StatusOf() attached to `status`. The result is empty for any other Status.
std::vector<AdmissionError> AdmissionErrorsOf(const Status& status);

}  // namespace dohle::local
