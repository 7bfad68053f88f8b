#include "broker/controller/reassignments.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "broker/controller/min_isr.h"
#include "broker/controller/partition_change.h"
#include "broker/controller/placement.h"
#include "broker/controller/replica_lists.h"
#include "broker/controller/request_limits.h"

namespace dohle::controller {
namespace {

using ReassignablePartition = kafka::AlterPartitionReassignmentsRequest::ReassignablePartition;
using Ongoing = kafka::ListPartitionReassignmentsResponse::OngoingPartitionReassignment;

// Returns the replication factor that the partition will have when its current reassignment completes.
size_t ReplicationFactor(const PartitionRegistration& partition) {
  std::set<NodeId> replicas(partition.replicas.begin(), partition.replicas.end());
  replicas.insert(partition.adding_replicas.begin(), partition.adding_replicas.end());
  for (const NodeId id : partition.removing_replicas) replicas.erase(id);
  return replicas.size();
}

// Returns whether enough in-sync replicas remain after a cancellation. Acknowledged records may depend on the
// replicas that the cancellation removes. Apache Kafka requires only one to remain.
bool EnoughReplicasRemainInSync(const DecisionContext& context, const PartitionView& partition,
                                const Replicas& replicas, const Replicas& isr) {
  if (!context.image.features.elr_enabled() || partition.settings.unclean_election) return true;
  const auto min_isr = static_cast<size_t>(EffectiveMinIsr(partition.settings, replicas));
  return isr.size() >= std::min(min_isr, partition.state.isr.size());
}

ApiError Cancel(const DecisionContext& context, const PartitionView& partition, RecordList* records) {
  if (!IsReassigning(partition.state)) return ApiError(ErrorCode::kNoReassignmentInProgress);
  const Replicas replicas = Without(partition.state.replicas, partition.state.adding_replicas);
  Replicas isr = Without(partition.state.isr, partition.state.adding_replicas);
  if (replicas.empty()) {
    return ApiError(ErrorCode::kInvalidReplicaAssignment,
                    "Invalid replica assignment: addingReplicas contains all replicas.");
  }
  if (isr.empty()) {
    // Only new replicas are in sync, so the first of the old replicas may lack records.
    if (!partition.settings.unclean_election) {
      return MakeApiError(ErrorCode::kInvalidReplicaAssignment,
                          "Unable to revert partition assignment for {}:{} because it would require "
                          "an unclean leader election.",
                          partition.topic.name, partition.index.value());
    }
    isr.push_back(replicas.front());
  }
  if (!EnoughReplicasRemainInSync(context, partition, replicas, isr)) {
    return MakeApiError(ErrorCode::kInvalidReplicaAssignment,
                        "Unable to revert partition assignment for {}:{} because fewer than "
                        "min.insync.replicas of the replicas that would stay are in sync.",
                        partition.topic.name, partition.index.value());
  }
  const PartitionChange change{.election = AllowedElection(partition.settings),
                               .isr = std::move(isr),
                               .replicas = replicas,
                               .removing = Replicas(),
                               .adding = Replicas()};
  AppendPartitionChange(context, partition, change, records);
  return ApiError();
}

ApiError Start(const DecisionContext& context, const PartitionView& partition,
               const std::vector<int32_t>& wanted, bool allow_replication_factor_change,
               RecordList* records) {
  DOHLE_RETURN_IF_API_ERROR(
      CheckManualAssignment(context.image, wanted, std::nullopt, partition.state.replicas));
  if (const size_t current = ReplicationFactor(partition.state);
      !allow_replication_factor_change && current != wanted.size()) {
    return MakeApiError(ErrorCode::kInvalidReplicationFactor,
                        "The replication factor is changed from {} to {}", current, wanted.size());
  }
  const Replicas target = ToReplicas(wanted);
  DOHLE_CHECK(!target.empty() && AreDistinct(target));
  // These lists are sorted by ID, as in Apache Kafka's records.
  const Replicas removing = Sorted(Without(partition.state.replicas, target));
  Replicas adding = Without(target, partition.state.replicas);
  // Unlike in Apache Kafka, the new replicas of a replaced reassignment stay new. They would otherwise raise the
  // effective min.insync.replicas before they have the records.
  for (const NodeId id : partition.state.adding_replicas) {
    if (!Contains(adding, id)) adding.push_back(id);
  }
  adding = Sorted(std::move(adding));
  PartitionChange change{.replicas = target};
  change.replicas->insert(change.replicas->end(), removing.begin(), removing.end());
  // No replica is dropped before the new ones are in sync.
  DOHLE_CHECK(ContainsAll(*change.replicas, partition.state.replicas));
  // As in Apache Kafka, a list of the previous reassignment is kept if the new list would be empty.
  if (!removing.empty()) change.removing = removing;
  if (!adding.empty()) change.adding = adding;
  AppendPartitionChange(context, partition, change, records);
  return ApiError();
}

ApiError AlterOne(const DecisionContext& context, bool allow_replication_factor_change,
                  std::string_view topic_name, const ReassignablePartition& wanted, RecordList* records) {
  const TopicImage* topic = context.image.topics.Find(topic_name);
  if (topic == nullptr)
    return MakeApiError(ErrorCode::kUnknownTopicOrPartition, "Unable to find a topic named {}.", topic_name);
  const PartitionIndex index(wanted.partition_index);
  const PartitionRegistration* partition = topic->Partition(index);
  if (partition == nullptr) {
    return MakeApiError(ErrorCode::kUnknownTopicOrPartition, "Unable to find partition {}:{}.", topic_name,
                        wanted.partition_index);
  }
  if (records->size() >= kMaxRecordsPerRequest) return TooManyRecords();
  const PartitionView view{*topic, index, *partition, ElectionSettingsOf(context, *topic)};
  if (!wanted.replicas.has_value()) return Cancel(context, view, records);
  return Start(context, view, *wanted.replicas, allow_replication_factor_change, records);
}

void AppendOngoing(const TopicImage& topic, PartitionIndex index, std::vector<Ongoing>* ongoing) {
  const PartitionRegistration* partition = topic.Partition(index);
  if (partition == nullptr || !IsReassigning(*partition)) return;
  Ongoing& one = ongoing->emplace_back();
  one.partition_index = index.value();
  one.replicas = ToIds(partition->replicas);
  one.adding_replicas = ToIds(partition->adding_replicas);
  one.removing_replicas = ToIds(partition->removing_replicas);
}

void AppendTopic(const TopicImage& topic, std::vector<Ongoing> ongoing,
                 kafka::ListPartitionReassignmentsResponse* response) {
  if (ongoing.empty()) return;
  response->topics.push_back({.name = std::string(topic.name), .partitions = std::move(ongoing)});
}

}  // namespace

Decision<kafka::AlterPartitionReassignmentsResponse> AlterPartitionReassignments(
    const DecisionContext& context, const kafka::AlterPartitionReassignmentsRequest& request) {
  Decision<kafka::AlterPartitionReassignmentsResponse> decision;
  decision.response.error_message.reset();
  decision.response.allow_replication_factor_change = request.allow_replication_factor_change;
  std::map<std::string_view, std::set<int32_t>> requested;
  for (const auto& topic : request.topics) {
    auto& topic_result = decision.response.responses.emplace_back();
    topic_result.name = topic.name;
    const std::string name = AbbreviateTopicName(topic.name.view());
    std::set<int32_t>& indexes = requested[topic.name.view()];
    for (const ReassignablePartition& wanted : topic.partitions) {
      auto& result = topic_result.partitions.emplace_back();
      result.partition_index = wanted.partition_index;
      // All records are derived from the same image, so two changes of one partition would contradict each
      // other.
      if (!indexes.insert(wanted.partition_index).second) {
        SetError(ApiError(ErrorCode::kInvalidRequest, "Duplicate partition."), &result);
        continue;
      }
      SetError(AlterOne(context, request.allow_replication_factor_change, name, wanted, &decision.records),
               &result);
    }
    DOHLE_CHECK(topic_result.partitions.size() == topic.partitions.size());
  }
  DOHLE_CHECK(decision.records.size() <= kMaxRecordsPerRequest);
  return decision;
}

Decision<kafka::ListPartitionReassignmentsResponse> ListPartitionReassignments(
    const DecisionContext& context, const kafka::ListPartitionReassignmentsRequest& request) {
  const MetadataImage& image = context.image;
  Decision<kafka::ListPartitionReassignmentsResponse> decision;
  kafka::ListPartitionReassignmentsResponse& response = decision.response;
  response.error_message.reset();
  if (request.topics.has_value()) {
    std::set<std::pair<TopicId, int32_t>> listed;
    for (const auto& wanted : *request.topics) {
      const TopicImage* topic = image.topics.Find(wanted.name.view());
      if (topic == nullptr) continue;
      std::vector<Ongoing> ongoing;
      for (const int32_t index : wanted.partition_indexes) {
        const PartitionRegistration* partition = topic->Partition(PartitionIndex(index));
        if (partition == nullptr || !IsReassigning(*partition)) continue;
        if (listed.emplace(topic->id, index).second) AppendOngoing(*topic, PartitionIndex(index), &ongoing);
      }
      AppendTopic(*topic, std::move(ongoing), &response);
    }
    return decision;
  }
  for (const auto& [id, topic] : image.topics.by_id) {
    std::vector<Ongoing> ongoing;
    for (const auto& [index, partition] : topic.partitions) AppendOngoing(topic, index, &ongoing);
    std::ranges::sort(ongoing, {}, &Ongoing::partition_index);
    AppendTopic(topic, std::move(ongoing), &response);
  }
  return decision;
}

}  // namespace dohle::controller
