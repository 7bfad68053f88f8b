// Limits the rate at which replicas are copied (KIP-73, KIP-113). Like Kafka's reassignment tool, this code
// sets rates on single brokers and lists of replicas on topics. The operator uses the default of all brokers
// and the list "*" instead, so neither removes the other's settings.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "cli/cluster/cluster_state.h"

namespace dohle::cli {

// Parses a positive number of bytes per second, which may have the unit KiB, MiB or GiB. The function is pure.
StatusOr<int64_t> ParseThrottleRate(std::string_view text);

// Sets the rate on all online brokers, and applies it to the replicas that `moves` add and to their sources in
// `partitions`. The function blocks. After an error, some of the settings may have changed.
Status ApplyThrottle(Session& session, int64_t bytes_per_second, const ReassignmentStates& moves,
                     const PartitionStates& partitions);

// Prints a note if a broker has a rate. Errors are ignored, because the principal may lack DescribeConfigs.
void RemindOfThrottle(Session& session);

std::vector<CommandSpec> ThrottleCommands();

}  // namespace dohle::cli
