// The canary, which checks whether a rolling restart affects clients. It sends one record through each
// partition of a dedicated topic and reads the record back. The topic is created with one partition for each
// broker, up to a limit of 100. A probe never adds partitions to an existing topic.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/clock.h"
#include "lib/env/task.h"
#include "lib/kafka/client/admin.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"

namespace dohle::reconcile {

inline constexpr std::string_view kCanaryTopic = "__dohle_canary";

// The result of one canary probe.
struct CanaryResult {
  Status status;           // The error of the first partition that failed, or OK.
  absl::Duration longest;  // The longest round-trip time among the partitions that succeeded.
};

// Returns a replica assignment for the canary topic, in which the preferred leader of partition i is
// `brokers[i]`. Returns an empty vector if one of the brokers is not the preferred leader of any partition in
// `topics` that has exactly `replicas` replicas.
//
// Brokers can restart together only if they do not share too many replicas of a partition. Each replica list
// is therefore copied from an existing partition, so that the canary adds no restriction of its own.
std::vector<std::vector<NodeId>> AssignCanaryReplicas(
    const std::vector<kafka::client::TopicDescription>& topics, const std::vector<NodeId>& brokers,
    size_t replicas);

// Runs one probe. If the canary topic does not exist, this function only creates it for `brokers` brokers,
// and the next call sends the first records. A produce or fetch request that takes longer than 2 seconds
// fails the probe. No further partitions are probed after a failure. `kafka` and `clock` must outlive the
// returned task and must be used on the same executor.
env::Task<CanaryResult> RunCanaryProbe(KafkaClient& kafka, const env::Clock& clock, int32_t brokers);

}  // namespace dohle::reconcile
