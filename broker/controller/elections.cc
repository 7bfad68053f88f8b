#include "broker/controller/elections.h"

#include <map>
#include <set>

#include "broker/controller/replica_lists.h"
#include "broker/controller/request_limits.h"

namespace dohle::controller {
namespace {

constexpr int8_t kPreferredElection = 0;
constexpr int8_t kUncleanElection = 1;

ApiError ElectOne(const DecisionContext& context, std::string_view topic_name, int32_t index, int8_t type,
                  RecordList* records) {
  const TopicImage* topic = context.image.topics.Find(topic_name);
  if (topic == nullptr) {
    return MakeApiError(ErrorCode::kUnknownTopicOrPartition, "No such topic as {}", topic_name);
  }
  const PartitionRegistration* partition = topic->Partition(PartitionIndex(index));
  if (partition == nullptr) {
    return MakeApiError(ErrorCode::kUnknownTopicOrPartition, "No such partition as {}-{}", topic_name, index);
  }
  const bool preferred = type == kPreferredElection;
  if (preferred ? partition->leader == partition->preferred_leader() : partition->leader != kNoNode) {
    return ApiError(ErrorCode::kElectionNotNeeded);
  }
  const PartitionView view{*topic, PartitionIndex(index), *partition, ElectionSettingsOf(context, *topic)};
  const Election election = preferred ? Election::kPreferred : Election::kUnclean;
  if (AppendPartitionChange(context, view, {.election = election}, records)) return ApiError();
  return ApiError(preferred ? ErrorCode::kPreferredLeaderNotAvailable
                            : ErrorCode::kEligibleLeadersNotAvailable);
}

// Runs an election for every selected partition. If `election` is nullopt, the topic's settings decide.
Changes ElectSelected(const DecisionContext& context, std::optional<Election> election,
                      absl::FunctionRef<bool(const PartitionRegistration&)> select) {
  Changes changes;
  changes.more = !VisitPartitions(context, select, [&](const PartitionView& partition) {
    if (changes.records.size() >= kMaxElections) return false;
    const PartitionChange change{.election = election.value_or(AllowedElection(partition.settings))};
    AppendPartitionChange(context, partition, change, &changes.records);
    return true;
  });
  DOHLE_CHECK(changes.records.size() <= kMaxElections);
  return changes;
}

}  // namespace

Decision<kafka::ElectLeadersResponse> RejectElections(const kafka::ElectLeadersRequest& request,
                                                      const ApiError& error) {
  auto decision = Reject<kafka::ElectLeadersResponse>(error);
  if (!request.topic_partitions.has_value()) return decision;
  for (const auto& topic : *request.topic_partitions) {
    auto& refused = decision.response.replica_election_results.emplace_back();
    refused.topic = topic.topic;
    for (const int32_t index : topic.partitions) {
      auto& result = refused.partition_result.emplace_back();
      result.partition_id = index;
      SetError(error, &result);
    }
  }
  return decision;
}

Decision<kafka::ElectLeadersResponse> ElectLeaders(const DecisionContext& context,
                                                   const kafka::ElectLeadersRequest& request) {
  if (request.election_type != kPreferredElection && request.election_type != kUncleanElection) {
    return RejectElections(
        request, MakeApiError(ErrorCode::kInvalidRequest, "Unknown election type {}", request.election_type));
  }
  Decision<kafka::ElectLeadersResponse> decision;
  const auto elect = [&](std::string_view topic, int32_t index, bool report_needless,
                         std::vector<kafka::ElectLeadersResponse::PartitionResult>* results) {
    if (decision.records.size() > kMaxRecordsPerRequest) return;
    const ApiError error = ElectOne(context, topic, index, request.election_type, &decision.records);
    if (error.code == ErrorCode::kElectionNotNeeded && !report_needless) return;
    auto& result = results->emplace_back();
    result.partition_id = index;
    SetError(error, &result);
  };
  if (request.topic_partitions.has_value()) {
    std::map<std::string_view, std::set<int32_t>> requested;
    for (const auto& topic : *request.topic_partitions) {
      auto& result = decision.response.replica_election_results.emplace_back();
      result.topic = topic.topic;
      const std::string name = AbbreviateTopicName(topic.topic.view());
      std::set<int32_t>& indexes = requested[topic.topic.view()];
      for (const int32_t index : topic.partitions) {
        if (indexes.insert(index).second) elect(name, index, true, &result.partition_result);
      }
    }
    DOHLE_CHECK(decision.response.replica_election_results.size() == request.topic_partitions->size());
  } else {
    for (const auto& [id, topic] : context.image.topics.by_id) {
      auto& result = decision.response.replica_election_results.emplace_back();
      result.topic = std::string(topic.name);
      for (const auto& [index, partition] : topic.partitions) {
        elect(topic.name, index.value(), false, &result.partition_result);
      }
    }
  }
  if (decision.records.size() > kMaxRecordsPerRequest) return RejectElections(request, TooManyRecords());
  return decision;
}

bool ApplyBrokerChange(const DecisionContext& context, const BrokerChange& change,
                       absl::FunctionRef<bool(const PartitionRegistration&)> select, RecordList* records) {
  DOHLE_CHECK(!change.unclean_shutdown || change.removed != kNoNode);
  DOHLE_CHECK(change.removed == kNoNode || change.removed != change.added);
  return VisitPartitions(context, select, [&](const PartitionView& partition) {
    if (records->size() >= kMaxRecordsPerBatch) return false;
    AppendPartitionChange(context, partition,
                          {.election = AllowedElection(partition.settings), .broker = change}, records);
    return true;
  });
}

bool RemoveFromIsrs(const DecisionContext& context, NodeId broker, RecordList* records) {
  const auto in_isr = [broker](const PartitionRegistration& partition) { return partition.InIsr(broker); };
  return ApplyBrokerChange(context, {.removed = broker}, in_isr, records);
}

bool RemoveFromIsrsAndElrs(const DecisionContext& context, NodeId broker, bool unclean_shutdown,
                           RecordList* records) {
  const BrokerChange change{.removed = broker, .unclean_shutdown = unclean_shutdown};
  const auto in_isr = [broker](const PartitionRegistration& partition) { return partition.InIsr(broker); };
  const auto in_elr = [broker](const PartitionRegistration& partition) {
    return Contains(partition.elr, broker);
  };
  return ApplyBrokerChange(context, change, in_isr, records) &&
         ApplyBrokerChange(context, change, in_elr, records);
}

Changes ElectPreferred(const DecisionContext& context) {
  return ElectSelected(context, Election::kPreferred, [&](const PartitionRegistration& partition) {
    const NodeId preferred = partition.preferred_leader();
    // This cheap check excludes most partitions whose preferred replica cannot lead.
    return partition.leader != preferred && context.image.cluster.IsActive(preferred);
  });
}

Changes ElectForLeaderless(const DecisionContext& context) {
  return ElectSelected(context, std::nullopt,
                       [](const PartitionRegistration& partition) { return partition.leader == kNoNode; });
}

bool LeadsAny(const MetadataImage& image, NodeId broker) {
  for (const auto& [id, topic] : image.topics.by_id) {
    for (const auto& [index, partition] : topic.partitions) {
      if (partition.leader == broker) return true;
    }
  }
  return false;
}

}  // namespace dohle::controller
