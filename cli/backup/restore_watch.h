// Follows restores in a running cluster. The function blocks, writes its progress to standard error, and
// prints the result. It fails if an error lasts for the session's timeout without any progress, although the
// cluster keeps retrying.
#pragma once

#include <string>

#include "cli/core/session.h"

namespace dohle::cli {

// Waits for the restore that creates `topic`. If that is empty, it waits for the cluster and for all topics.
Status AwaitRestore(Session& session, const std::string& topic);

}  // namespace dohle::cli
