#include "broker/controller/elections.h"

#include <algorithm>
#include <map>
#include <set>

#include "broker/controller/partition_change.h"
#include "broker/controller/request_limits.h"

namespace dohle::controller {
namespace {

using metadata::PartitionRegistration;
using metadata::Replicas;
using metadata::TopicImage;

constexpr int8_t kPreferredElection = 0;
constexpr int8_t kUncleanElection = 1;

ApiError ElectOne(const DecisionContext& context, std::string_view topic_name, int32_t index, int8_t type,
                  RecordList* records) {
  const TopicImage* topic = context.image.topics.Find(topic_name);
  if (topic == nullptr) {
    return ApiError(ErrorCode::kUnknownTopicOrPartition, fmt::format("No such topic as {}", topic_name));
  }
  const PartitionRegistration* partition = topic->Partition(PartitionIndex(index));
  if (partition == nullptr) {
    return ApiError(ErrorCode::kUnknownTopicOrPartition,
                    fmt::format("No such partition as {}-{}", topic_name, index));
  }
  const bool preferred = type == kPreferredElection;
  if (preferred ? partition->leader == partition->preferred_leader() : partition->leader != kNoNode) {
    return ApiError(ErrorCode::kElectionNotNeeded);
  }
  PartitionChange change = MakePartitionChange(context, ElectionSettingsOf(context, *topic), topic->id,
                                               PartitionIndex(index), *partition);
  change.election = preferred ? Election::kPreferred : Election::kUnclean;
  std::optional<VersionedRecord> record = BuildPartitionChange(change);
  if (!record.has_value()) {
    return ApiError(preferred ? ErrorCode::kPreferredLeaderNotAvailable
                              : ErrorCode::kEligibleLeadersNotAvailable);
  }
  records->push_back(std::move(*record));
  return ApiError();
}

bool IsSelected(const PartitionRegistration& partition, PartitionSelector selector, NodeId broker) {
  switch (selector) {
    case PartitionSelector::kInIsr:
      return partition.InIsr(broker);
    case PartitionSelector::kInElr:
      return std::find(partition.elr.begin(), partition.elr.end(), broker) != partition.elr.end();
    case PartitionSelector::kLeaderless:
      return partition.leader == kNoNode;
  }
  return false;
}

// Runs an election for every partition for which `wanted(partition)` is true. `election(rules)` returns the
// type of the election.
template <typename Wanted, typename ElectionOf>
Elections ElectMatching(const DecisionContext& context, Wanted&& wanted, ElectionOf&& election) {
  Elections elections;
  for (const auto& [id, topic] : context.image.topics.by_id) {
    std::optional<ElectionSettings> rules;
    for (const auto& [index, partition] : topic.partitions) {
      if (!wanted(partition)) continue;
      if (elections.records.size() >= kMaxElections) {
        elections.more = true;
        return elections;
      }
      if (!rules.has_value()) rules = ElectionSettingsOf(context, topic);
      PartitionChange change = MakePartitionChange(context, *rules, id, index, partition);
      change.election = election(*rules);
      if (std::optional<VersionedRecord> record = BuildPartitionChange(change); record.has_value()) {
        elections.records.push_back(std::move(*record));
      }
    }
  }
  return elections;
}

void RefuseAll(const kafka::ElectLeadersRequest& request, const ApiError& error,
               kafka::ElectLeadersResponse* response) {
  response->error_code = kafka::ToCode(error.code);
  if (!request.topic_partitions.has_value()) return;
  for (const auto& topic : *request.topic_partitions) {
    auto& refused = response->replica_election_results.emplace_back();
    refused.topic = topic.topic;
    for (const int32_t index : topic.partitions) {
      auto& result = refused.partition_result.emplace_back();
      result.partition_id = index;
      SetError(error, &result);
    }
  }
}

}  // namespace

Decision<kafka::ElectLeadersResponse> ElectLeaders(const DecisionContext& context,
                                                   const kafka::ElectLeadersRequest& request) {
  Decision<kafka::ElectLeadersResponse> decision;
  if (request.election_type != kPreferredElection && request.election_type != kUncleanElection) {
    const ApiError error(ErrorCode::kInvalidRequest,
                         fmt::format("Unknown election type {}", request.election_type));
    RefuseAll(request, error, &decision.response);
    return decision;
  }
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
  } else {
    for (const auto& [id, topic] : context.image.topics.by_id) {
      auto& result = decision.response.replica_election_results.emplace_back();
      result.topic = std::string(topic.name);
      for (const auto& [index, partition] : topic.partitions) {
        elect(topic.name, index.value(), false, &result.partition_result);
      }
    }
  }
  if (decision.records.size() > kMaxRecordsPerRequest) {
    decision = {};
    RefuseAll(request, TooManyRecords(), &decision.response);
  }
  return decision;
}

bool AppendLeaderAndIsrUpdates(const DecisionContext& context, const BrokerChange& change,
                               PartitionSelector selector, NodeId broker, RecordList* records) {
  for (const auto& [id, topic] : context.image.topics.by_id) {
    std::optional<ElectionSettings> rules;
    for (const auto& [index, partition] : topic.partitions) {
      if (!IsSelected(partition, selector, broker)) continue;
      if (records->size() >= kMaxRecordsPerBatch) return false;
      if (!rules.has_value()) rules = ElectionSettingsOf(context, topic);
      AppendLeaderAndIsrUpdate(context, change, *rules, id, index, partition, records);
    }
  }
  return true;
}

void AppendLeaderAndIsrUpdate(const DecisionContext& context, const BrokerChange& broker_change,
                              const ElectionSettings& rules, const TopicId& topic, PartitionIndex index,
                              const PartitionRegistration& partition, RecordList* records) {
  PartitionChange change = MakePartitionChange(context, rules, topic, index, partition);
  change.acceptable_leader = [&](NodeId candidate) {
    if (candidate == broker_change.removed || candidate == broker_change.stopped_uncleanly) return false;
    return (candidate == broker_change.added || context.image.cluster.IsActive(candidate)) &&
           HasOnlineDirectory(context.image, candidate, partition.DirectoryOf(candidate));
  };
  change.unclean_shutdown = broker_change.stopped_uncleanly;
  if (rules.unclean_election) change.election = Election::kUnclean;
  Replicas isr;
  for (const NodeId member : partition.isr) {
    if (member != broker_change.removed && member != broker_change.stopped_uncleanly) isr.push_back(member);
  }
  change.isr = std::move(isr);
  if (std::optional<VersionedRecord> record = BuildPartitionChange(change); record.has_value()) {
    records->push_back(std::move(*record));
  }
}

Elections ElectPreferred(const DecisionContext& context) {
  return ElectMatching(
      context,
      [&](const PartitionRegistration& partition) {
        const NodeId preferred = partition.preferred_leader();
        // This cheap check excludes most partitions whose preferred replica cannot lead.
        return partition.leader != preferred && context.image.cluster.IsActive(preferred);
      },
      [](const ElectionSettings&) { return Election::kPreferred; });
}

Elections ElectForLeaderless(const DecisionContext& context) {
  return ElectMatching(
      context, [](const PartitionRegistration& partition) { return partition.leader == kNoNode; },
      [](const ElectionSettings& rules) {
        return rules.unclean_election ? Election::kUnclean : Election::kOnline;
      });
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
