// Elects partition leaders when brokers join or leave, on a timer, and for ElectLeaders requests (KIP-460).
// The functions are pure.
#pragma once

#include "broker/controller/partition_change.h"
#include "lib/kafka/messages/elect_leaders_request.h"
#include "lib/kafka/messages/elect_leaders_response.h"

namespace dohle::controller {

// Runs a preferred or an unclean election for each requested partition, or for all if the list is null.
Decision<kafka::ElectLeadersResponse> ElectLeaders(const DecisionContext& context,
                                                   const kafka::ElectLeadersRequest& request);
// Returns the decision that reports `error` at the top level and for each requested partition.
Decision<kafka::ElectLeadersResponse> RejectElections(const kafka::ElectLeadersRequest& request,
                                                      const ApiError& error);

// Applies `change` to the partitions for which `select` returns true, and appends a record for each partition
// that changes. Returns false if it stopped because `records` reached kMaxRecordsPerBatch. Another call on
// the resulting image then continues with the remaining partitions.
[[nodiscard]] bool ApplyBrokerChange(const DecisionContext& context, const BrokerChange& change,
                                     absl::FunctionRef<bool(const PartitionRegistration&)> select,
                                     RecordList* records);
// These functions apply the removal of `broker` in the same way. The first one updates the partitions that
// have the broker in their ISR. The second one also updates those that have it among the eligible leader
// replicas.
[[nodiscard]] bool RemoveFromIsrs(const DecisionContext& context, NodeId broker, RecordList* records);
[[nodiscard]] bool RemoveFromIsrsAndElrs(const DecisionContext& context, NodeId broker, bool unclean_shutdown,
                                         RecordList* records);

// The controller starts the following elections on a timer. They set Changes::more if they stop at
// kMaxElections.
inline constexpr size_t kMaxElections = 1'000;  // The limit for one decision, as in Apache Kafka.
// Moves the leadership of each partition back to its preferred replica, if that replica can lead.
Changes ElectPreferred(const DecisionContext& context);
// Elects leaders for partitions that have none. The election is unclean if necessary and the topic allows it.
Changes ElectForLeaderless(const DecisionContext& context);

// Returns whether `broker` is the leader of any partition.
bool LeadsAny(const MetadataImage& image, NodeId broker);

}  // namespace dohle::controller
