// Collects the reports that nodes publish at /quorum on their HTTP port.
#pragma once

#include <functional>
#include <vector>

#include "lib/env/task.h"
#include "lib/env/transport.h"
#include "lib/recovery/messages.h"

namespace dohle::recovery {

// Queries `endpoints` concurrently, and returns the reports sorted by node id. It omits the nodes that send no
// valid report within a second. If the quorum needs a recovery, it also fetches the placements of the best
// survivor from /replicas. The task must run on an executor, and `transport` must outlive it.
// `admit` can limit the size of the placements (see http::HttpGetOptions).
env::Task<std::vector<Report>> FetchReports(env::Transport* transport, std::vector<env::Endpoint> endpoints,
                                            std::function<Status(size_t)> admit = nullptr);

}  // namespace dohle::recovery
