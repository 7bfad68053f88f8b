// Finds out whether the lists of groups or of transactions can be complete.
//
// No broker lists the content of a partition without a leader. A broker also silently omits a partition that it has
// just lost, and Apache Kafka omits one that it has not started to load. A request for a single id fails in these
// cases.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/kafka/client/topic_admin.h"

namespace dohle::kafka::client {

// Asks `coordinator` about `ids`, and succeeds if it serves all of them. The ids need not exist.
using CoordinatorProbe = env::Task<Status> (*)(ClusterClient& client, NodeId coordinator,
                                               std::vector<std::string> ids);

// Returns the leader of each partition of `log`, or kUnavailable unless each leader passes `probe` for one id in each
// of its partitions. The ids begin with `prefix`. A list is complete if the result is the same before and after it.
env::Task<StatusOr<std::vector<NodeId>>> FindServingCoordinators(ClusterClient& client, TopicDescription log,
                                                                 std::string_view prefix,
                                                                 CoordinatorProbe probe);

}  // namespace dohle::kafka::client
