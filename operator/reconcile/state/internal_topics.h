// Derives the replication factors of Kafka's internal topics from the number of brokers. All functions are
// pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "operator/api/cluster.h"
#include "operator/reconcile/kafka/topology.h"

namespace dohle::reconcile {

// Returns the value of `key` in spec.config, or nothing if it is missing or is not an integer.
std::optional<int32_t> ConfiguredInteger(const api::ClusterSpec& spec, std::string_view key);

// Returns true if `topic` is an internal topic whose replication factor the operator derives from the number
// of brokers. That is not the case if spec.config specifies the topic's replication factor.
bool ReplicationFollowsBrokers(const api::ClusterSpec& spec, std::string_view topic);

// Returns the replication factor that each internal topic must be changed to in a cluster of `brokers`
// brokers, keyed by topic name. Topics that need no change are left out. A factor rises to the value in
// spec.config, or to the default for that many brokers. It falls only when it exceeds `brokers`, and no
// result exceeds `brokers`.
absl::flat_hash_map<std::string, int32_t> InternalReplicationFactors(const api::ClusterSpec& spec,
                                                                     const Topology& topology,
                                                                     int32_t brokers);

inline constexpr const char* kTransactionLogTopic = "__transaction_state";

// Returns the min.insync.replicas that the transaction log must be changed to, if any. The topic keeps the value
// with which it was created, whereas its replication factor follows the number of brokers. The value is 2 with three
// or more replicas and 1 otherwise, unless spec.config sets transaction.state.log.min.isr.
std::optional<int32_t> TransactionLogMinInSyncReplicas(const api::ClusterSpec& spec,
                                                       const Topology& topology);

}  // namespace dohle::reconcile
