// Converts errno values to the status codes that lib/env/file_system.h and lib/env/transport.h specify.
#pragma once

#include <string_view>

#include "lib/base/status.h"

namespace dohle::env {

// Returns a status for the errno value `error` with the message "cannot <what> <subject>: <error text>". For
// common errors, the message also suggests a remedy. An unrecognized value becomes kInternal. An I/O error
// becomes kDataLoss and is marked with MarkDeviceFailure().
Status ErrnoStatus(int error, std::string_view what, std::string_view subject);

}  // namespace dohle::env
