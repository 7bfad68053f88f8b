// Reads the status of the link, and describes it for `dohle link status` and for the page.
#pragma once

#include <string_view>

#include "cli/core/session.h"
#include "lib/link/client.h"

namespace dohle::cli {

// Sends `request` to the active controller. It blocks, and retries temporary errors until the session's timeout.
// `action` completes the phrase "Cannot ...".
StatusOr<link::LinkStatus> CallLink(Session& session, link::Request request = {},
                                    std::string_view action = "read the status of the link");

// Returns a report with the tables topics, groups, blockers and problems. The function is pure.
Report LinkReport(const link::LinkStatus& status);

// Returns `cell`, which people see as "unknown" if it has no value.
Cell OrUnknown(Cell cell);

}  // namespace dohle::cli
