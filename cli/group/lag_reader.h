// Measures the lag of groups with lib/kafka/lag, which also computes the metrics and the status of Topics.
#pragma once

#include <span>

#include "cli/core/session.h"
#include "cli/group/group.h"
#include "lib/kafka/lag/cluster_lag.h"

namespace dohle::cli {

// Returns a snapshot with one entry for each of `groups`. It blocks. After `patience`, it returns the lag that it
// could measure, together with the reason for the first unknown value. A caller that repeats the
// measurement should keep `meter`, which then judges the groups of Apache Kafka.
kafka::lag::ClusterLag ReadLag(Session& session, kafka::lag::LagMeter& meter, std::span<const Group> groups,
                               absl::Duration patience);

}  // namespace dohle::cli
