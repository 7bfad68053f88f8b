// Elects partition leaders when brokers join or leave, on a timer, and for ElectLeaders requests (KIP-460).
// The functions are pure.
#pragma once

#include "broker/controller/api_error.h"
#include "broker/controller/decision.h"
#include "lib/kafka/messages/elect_leaders_request.h"
#include "lib/kafka/messages/elect_leaders_response.h"

namespace dohle::controller {

Decision<kafka::ElectLeadersResponse> ElectLeaders(const DecisionContext& context,
                                                   const kafka::ElectLeadersRequest& request);

// A change of a broker's state that affects leaders and ISRs. It is not part of the image yet.
struct BrokerChange {
  NodeId removed = kNoNode;  // This broker leaves the ISRs and loses its leaderships.
  NodeId added = kNoNode;    // This broker is treated as active although the image shows it as fenced.
  NodeId stopped_uncleanly = kNoNode;  // This broker leaves both the ISRs and the eligible leader replicas.
};
// Selects the partitions to update: those with a given broker in the ISR, those with that broker among the
// eligible leader replicas (ELR), or those without a leader.
enum class PartitionSelector : uint8_t { kInIsr, kInElr, kLeaderless };
// Applies `change` to the partitions that `selector` and `broker` select, and appends a record for each
// partition that changes. Returns false if it stopped because `records` reached kMaxRecordsPerBatch. Another
// call on the resulting image then continues with the remaining partitions.
[[nodiscard]] bool AppendLeaderAndIsrUpdates(const DecisionContext& context, const BrokerChange& change,
                                             PartitionSelector selector, NodeId broker, RecordList* records);
// Applies `change` to one partition, and appends a record if the partition changes.
void AppendLeaderAndIsrUpdate(const DecisionContext& context, const BrokerChange& change,
                              const ElectionSettings& rules, const TopicId& topic, PartitionIndex index,
                              const metadata::PartitionRegistration& partition, RecordList* records);

// The result of elections that the controller starts on a timer. If `more` is true, the limit was reached,
// and the caller must decide again after the write.
struct Elections {
  RecordList records;
  bool more = false;
};
inline constexpr size_t kMaxElections = 1'000;  // The limit for one decision, as in Apache Kafka.
// Moves the leadership of each partition back to its preferred replica, if that replica can lead.
Elections ElectPreferred(const DecisionContext& context);
// Elects leaders for partitions that have none. The election is unclean if necessary and the topic allows it.
Elections ElectForLeaderless(const DecisionContext& context);

// Returns whether `broker` is the leader of any partition.
bool LeadsAny(const MetadataImage& image, NodeId broker);

}  // namespace dohle::controller
