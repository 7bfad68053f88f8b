#include "broker/controller/create_topics.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>

#include "broker/controller/configs.h"
#include "broker/controller/key_growth.h"
#include "broker/controller/placement.h"
#include "broker/controller/replica_lists.h"
#include "broker/controller/request_limits.h"
#include "broker/controller/tiered_topics.h"
#include "broker/metadata/image_writer.h"
#include "broker/metadata/topic_name.h"
#include "lib/kafka/link_properties.h"
#include "lib/kafka/restore_properties.h"

namespace dohle::controller {
namespace {

using CreatableTopic = kafka::CreateTopicsRequest::CreatableTopic;
using CreatableTopicResult = kafka::CreateTopicsResponse::CreatableTopicResult;

constexpr std::string_view kClusterMetadataTopic = "__cluster_metadata";
constexpr int64_t kMaxPartitionsPerRequest = 10'000;

constexpr char kTooManyPartitions[] = "Excessively large number of partitions per request.";
constexpr char kTooManyAddedPartitions[] = "Excessively large number of additional partitions per request.";

// Returns the names that occur more than once in `topics`.
template <typename Topic>
std::set<std::string_view> DuplicateNames(const std::vector<Topic>& topics) {
  std::set<std::string_view> seen;
  std::set<std::string_view> duplicates;
  for (const Topic& topic : topics) {
    if (!seen.insert(topic.name).second) duplicates.insert(topic.name);
  }
  return duplicates;
}

template <typename Result>
void AddResult(std::string_view name, const ApiError& error, std::vector<Result>* results) {
  results->emplace_back().name = name;
  SetError(error, &results->back());
}

Replicas ActiveOf(const MetadataImage& image, const Replicas& replicas) {
  Replicas active;
  for (const NodeId id : replicas) {
    if (image.cluster.IsActive(id)) active.push_back(id);
  }
  return active;
}

// Validates the replicas that the client has chosen for the partition `index`.
ApiError CheckAssignedPartition(const MetadataImage& image, int64_t index,
                                const std::vector<int32_t>& broker_ids,
                                std::optional<size_t> replication_factor) {
  DOHLE_RETURN_IF_API_ERROR(CheckManualAssignment(image, broker_ids, replication_factor));
  if (!ActiveOf(image, ToReplicas(broker_ids)).empty()) return ApiError();
  return MakeApiError(ErrorCode::kInvalidReplicaAssignment,
                      "All brokers specified in the manual partition assignment for partition {} are "
                      "fenced or in controlled shutdown.",
                      index);
}

ApiError Unplaceable(int64_t replication_factor, std::string_view problem) {
  return MakeApiError(ErrorCode::kInvalidReplicationFactor,
                      "Unable to replicate the partition {} time(s): {}", replication_factor, problem);
}

// Returns an error unless each partition has a broker that can lead it.
ApiError CheckHasActiveReplicas(const MetadataImage& image, const Placement& placement) {
  for (const Replicas& replicas : placement) {
    if (!ActiveOf(image, replicas).empty()) continue;
    return Unplaceable(std::ssize(replicas), "All brokers are currently fenced or in controlled shutdown.");
  }
  return ApiError();
}

// Appends the records of new partitions, whose indexes start at `first`. All active replicas are in sync.
void AppendPartitions(const DecisionContext& context, const TopicId& topic, PartitionIndex first,
                      const Placement& placement, RecordList* records, LeaderEpoch epoch = LeaderEpoch(0)) {
  int32_t index = first.value();
  for (const Replicas& replicas : placement) {
    PartitionRegistration partition;
    partition.replicas = replicas;
    partition.isr = ActiveOf(context.image, replicas);
    DOHLE_CHECK(!partition.isr.empty());
    DOHLE_CHECK(AreDistinct(replicas) && replicas.size() == placement.front().size());
    partition.leader = partition.isr.front();
    partition.leader_epoch = epoch;
    for (const NodeId id : replicas) partition.directories.push_back(DefaultDirectory(context.image, id));
    records->push_back(
        metadata::ToRecord(topic, PartitionIndex(index++), partition, context.metadata_version()));
  }
}

// ---- CreateTopics

class TopicCreation {
 public:
  TopicCreation(const DecisionContext& context, const kafka::CreateTopicsRequest& request)
      : context_(context), request_(request), leaders_(context.image) {}

  Decision<kafka::CreateTopicsResponse> Run() {
    Decision<kafka::CreateTopicsResponse> decision;
    const std::set<std::string_view> duplicates = DuplicateNames(request_.topics);
    if (TooManyPartitions(duplicates)) return AllFail();
    std::vector<CreatableTopicResult>& results = decision.response.topics;
    bool names_metadata_topic = false;
    for (const CreatableTopic& topic : request_.topics) {
      if (duplicates.contains(topic.name)) continue;
      if (topic.name.view() == kClusterMetadataTopic) {
        names_metadata_topic = true;
        continue;
      }
      CreatableTopicResult& result = results.emplace_back();
      result.name = topic.name;
      SetError(Create(topic, &decision.records, &result), &result);
      if (decision.records.size() > kMaxRecordsPerRequest) return AllFail();
    }
    for (const std::string_view name : duplicates) {
      AddResult(name, ApiError(ErrorCode::kInvalidRequest, "Duplicate topic name."), &results);
    }
    if (names_metadata_topic)
      AddResult(kClusterMetadataTopic, CheckNewTopicName(context_.image, kClusterMetadataTopic), &results);
    DOHLE_CHECK(results.size() == request_.topics.size() || !duplicates.empty());
    // The default must not make a request too large. TierExistingTopics() covers the topics of such a request.
    if (decision.records.size() + default_tiering_.size() <= kMaxRecordsPerRequest)
      AppendAll(std::move(default_tiering_), &decision.records);
    if (request_.validate_only) decision.records.clear();
    return decision;
  }

 private:
  int32_t PartitionCount(const CreatableTopic& topic) const {
    return topic.num_partitions == -1 ? context_.config.num_partitions : topic.num_partitions;
  }
  int16_t ReplicationFactor(const CreatableTopic& topic) const {
    return topic.replication_factor == -1 ? static_cast<int16_t>(context_.config.default_replication_factor)
                                          : topic.replication_factor;
  }

  bool TooManyPartitions(const std::set<std::string_view>& duplicates) const {
    const auto brokers = static_cast<int64_t>(context_.image.cluster.brokers.size());
    int64_t partitions = 0;
    int64_t replicas = 0;
    for (const CreatableTopic& topic : request_.topics) {
      if (duplicates.contains(topic.name)) continue;
      if (!topic.assignments.empty()) {
        partitions += static_cast<int64_t>(topic.assignments.size());
        continue;
      }
      // An invalid topic counts as one partition, because it takes time to validate.
      const int64_t count = std::max(1, PartitionCount(topic));
      partitions += count;
      const int16_t replication_factor = ReplicationFactor(topic);
      // A replication factor that exceeds the number of brokers gets an error of its own.
      if (replication_factor > 0 && replication_factor <= brokers) replicas += count * replication_factor;
    }
    return partitions > kMaxPartitionsPerRequest || replicas > static_cast<int64_t>(kMaxReplicasPerRequest);
  }
  Decision<kafka::CreateTopicsResponse> AllFail() const {
    Decision<kafka::CreateTopicsResponse> decision;
    for (const CreatableTopic& topic : request_.topics) {
      AddResult(topic.name, ApiError(ErrorCode::kPolicyViolation, kTooManyPartitions),
                &decision.response.topics);
    }
    return decision;
  }

  ApiError Create(const CreatableTopic& topic, RecordList* records, CreatableTopicResult* result) {
    DOHLE_RETURN_IF_API_ERROR(CheckNewTopicName(context_.image, topic.name));
    if (request_.automatic && context_.reservations != nullptr &&
        context_.reservations->IsReserved(context_.image, topic.name)) {
      return ApiError(ErrorCode::kLeaderNotAvailable,
                      "The link may copy a topic of this name from its source.");
    }
    RecordList config_records;
    DOHLE_RETURN_IF_API_ERROR(Configs(topic, &config_records));
    Placement partitions;
    DOHLE_RETURN_IF_API_ERROR(topic.assignments.empty() ? Place(topic, &partitions)
                                                        : Assign(topic, &partitions));
    DOHLE_CHECK(!partitions.empty());
    DOHLE_CHECK(std::ssize(partitions) <= kMaxPartitionsPerRequest);

    result->topic_id = context_.random.NextUuid();
    result->num_partitions = static_cast<int32_t>(partitions.size());
    result->replication_factor = static_cast<int16_t>(partitions.front().size());

    kafka::TopicRecord record;
    record.name = topic.name;
    record.topic_id = result->topic_id;
    records->push_back({std::move(record), 0});
    AppendAll(std::move(config_records), records);
    AppendPartitions(context_, result->topic_id, PartitionIndex(0), partitions, records);
    metadata::ConfigMap configs;
    for (const auto& config : topic.configs) configs[std::string(config.name.view())] = config.value->view();
    AppendDefaultTiering(context_, topic.name.view(), configs, &default_tiering_);
    return ApiError();
  }

  ApiError Configs(const CreatableTopic& topic, RecordList* records) const {
    if (topic.configs.size() > kMaxRecordsPerRequest) return TooManyRecords();
    std::vector<std::string_view> nulls;
    std::vector<ConfigOperation> operations;
    for (const auto& config : topic.configs) {
      if (!config.value.has_value()) {
        nulls.push_back(config.name.view());
      } else {
        operations.push_back({std::string(config.name.view()), ConfigOperation::Type::kSet,
                              std::string(config.value->view())});
      }
    }
    if (!nulls.empty()) {
      return ApiError(ErrorCode::kInvalidConfig,
                      fmt::format("Null value not supported for topic configs: {}", fmt::join(nulls, ",")));
    }
    if (operations.empty()) return ApiError();
    const metadata::ConfigResource resource{metadata::ConfigResourceType::kTopic,
                                            std::string(topic.name.view())};
    DOHLE_RETURN_IF_API_ERROR(AlterResource(context_, resource, operations, /*newly_created=*/true, records));
    AppendClearElr(context_, records);
    return ApiError();
  }

  ApiError Assign(const CreatableTopic& topic, Placement* partitions) const {
    if (topic.replication_factor != -1) {
      return ApiError(
          ErrorCode::kInvalidRequest,
          "A manual partition assignment was specified, but replication factor was not set to -1.");
    }
    if (topic.num_partitions != -1) {
      return ApiError(ErrorCode::kInvalidRequest,
                      "A manual partition assignment was specified, but numPartitions was not set to -1.");
    }
    std::map<int32_t, Replicas> by_index;
    std::optional<size_t> replication_factor;
    for (const auto& assignment : topic.assignments) {
      const int32_t index = assignment.partition_index;
      if (by_index.contains(index)) {
        return MakeApiError(ErrorCode::kInvalidReplicaAssignment,
                            "Found multiple manual partition assignments for partition {}", index);
      }
      DOHLE_RETURN_IF_API_ERROR(
          CheckAssignedPartition(context_.image, index, assignment.broker_ids, replication_factor));
      replication_factor = assignment.broker_ids.size();
      by_index.emplace(index, ToReplicas(assignment.broker_ids));
    }
    int32_t next = 0;
    for (auto& [index, partition] : by_index) {
      if (index != next++) {
        return ApiError(ErrorCode::kInvalidReplicaAssignment,
                        "partitions should be a consecutive 0-based integer sequence");
      }
      partitions->push_back(std::move(partition));
    }
    DOHLE_CHECK(partitions->size() == topic.assignments.size());
    return ApiError();
  }

  ApiError Place(const CreatableTopic& topic, Placement* partitions) {
    if (topic.replication_factor < -1 || topic.replication_factor == 0) {
      return ApiError(ErrorCode::kInvalidReplicationFactor,
                      "Replication factor must be larger than 0, or -1 to use the default value.");
    }
    if (topic.num_partitions < -1 || topic.num_partitions == 0) {
      return ApiError(ErrorCode::kInvalidPartitions,
                      "Number of partitions was set to an invalid non-positive value.");
    }
    const ApiError error = PlaceReplicas(UsableBrokers(context_.image), PartitionCount(topic),
                                         ReplicationFactor(topic), context_.random, partitions);
    if (!error.ok()) return Unplaceable(ReplicationFactor(topic), *error.message);
    leaders_.Add({}, partitions);
    return CheckHasActiveReplicas(context_.image, *partitions);
  }

  const DecisionContext& context_;
  const kafka::CreateTopicsRequest& request_;
  LeaderBalance leaders_;
  RecordList default_tiering_;
};

// ---- CreatePartitions

// Counts the partitions and replicas that the remaining topics of a CreatePartitions request may add.
struct GrowthBudget {
  size_t partitions = kMaxRecordsPerRequest;
  size_t replicas = kMaxReplicasPerRequest;

  ApiError Take(size_t new_partitions, size_t replication_factor) {
    if (new_partitions > partitions || new_partitions * replication_factor > replicas) {
      return ApiError(ErrorCode::kPolicyViolation, kTooManyAddedPartitions);
    }
    partitions -= new_partitions;
    replicas -= new_partitions * replication_factor;
    return ApiError();
  }
};

// Returns the replicas that the partition has when its reassignment has ended.
Replicas TargetReplicas(const PartitionRegistration& partition) {
  return Without(partition.replicas, partition.removing_replicas);
}

// Appends the records of the new partitions or of the intent to add them, unless it returns an error.
ApiError Grow(const DecisionContext& context,
              const kafka::CreatePartitionsRequest::CreatePartitionsTopic& wanted, bool prepared,
              GrowthBudget* budget, LeaderBalance* leaders, RecordList* records) {
  const MetadataImage& image = context.image;
  const metadata::TopicImage* topic = image.topics.Find(wanted.name.view());
  if (topic == nullptr) return ApiError(ErrorCode::kUnknownTopicOrPartition, std::nullopt);
  const int32_t current = topic->partition_count();
  if (wanted.count == current) {
    return MakeApiError(ErrorCode::kInvalidPartitions, "Topic already has {} partition(s).", current);
  }
  if (wanted.count < current) {
    return MakeApiError(ErrorCode::kInvalidPartitions,
                        "The topic {} currently has {} partition(s); {} would not be an increase.",
                        wanted.name.view(), current, wanted.count);
  }
  if (image.configs.Topic(topic->name).contains(kafka::kRestoreSourceProperty)) {
    return MakeApiError(ErrorCode::kPolicyViolation,
                        "The topic {} is being restored. Add the partitions afterwards.", topic->name);
  }
  if (!prepared && image.configs.Topic(topic->name).contains(kafka::kLinkSourceProperty)) {
    return MakeApiError(ErrorCode::kPolicyViolation,
                        "The topic {} is a mirror. Add the partitions on the source, or after the promotion.",
                        topic->name);
  }
  const int32_t additional = wanted.count - current;
  if (wanted.assignments.has_value() && wanted.assignments->size() != static_cast<size_t>(additional)) {
    return MakeApiError(
        ErrorCode::kInvalidReplicaAssignment,
        "Attempted to add {} additional partition(s), but only {} assignment(s) were specified.", additional,
        wanted.assignments->size());
  }
  const PartitionRegistration* first = topic->Partition(PartitionIndex(0));
  if (first == nullptr) {
    return MakeApiError(ErrorCode::kUnknownServerError,
                        "Invalid state: topic {} appears to have no partitions.", wanted.name.view());
  }
  const size_t replication_factor = TargetReplicas(*first).size();
  DOHLE_RETURN_IF_API_ERROR(budget->Take(static_cast<size_t>(additional), replication_factor));
  Placement placement;
  if (wanted.assignments.has_value()) {
    for (const auto& assignment : *wanted.assignments) {
      const int64_t index = current + std::ssize(placement);
      DOHLE_RETURN_IF_API_ERROR(
          CheckAssignedPartition(image, index, assignment.broker_ids, replication_factor));
      placement.push_back(ToReplicas(assignment.broker_ids));
    }
  } else {
    Placement existing;
    for (const auto& [index, partition] : topic->partitions) existing.push_back(TargetReplicas(partition));
    DOHLE_RETURN_IF_API_ERROR(PlaceAddedReplicas(
        UsableBrokers(image), existing, additional, static_cast<int16_t>(replication_factor),
        ElectionSettingsOf(context, *topic).min_isr, context.random, &placement));
    leaders->Add(existing, &placement);
    DOHLE_RETURN_IF_API_ERROR(CheckHasActiveReplicas(image, placement));
  }
  DOHLE_CHECK(placement.front().size() == replication_factor);
  DOHLE_CHECK(current + std::ssize(placement) == wanted.count);
  if (auto order = image.KeyOrderOf(topic); order.has_value() && !prepared)
    return PrepareKeyGrowth(context, *topic, *std::move(order), wanted.count, records);
  AppendPartitions(context, topic->id, PartitionIndex(current), placement, records);
  return ApiError();
}

}  // namespace

ApiError AppendPreparedPartitions(const DecisionContext& context,
                                  const kafka::CreatePartitionsRequest::CreatePartitionsTopic& wanted,
                                  RecordList* records) {
  GrowthBudget budget;
  LeaderBalance leaders(context.image);
  return Grow(context, wanted, /*prepared=*/true, &budget, &leaders, records);
}

ApiError CheckNewTopicName(const MetadataImage& image, std::string_view name) {
  if (name == kClusterMetadataTopic)
    return MakeApiError(ErrorCode::kInvalidRequest, "Creation of internal topic {} is prohibited.", name);
  const auto& topics = image.topics;
  if (topics.ids.Contains(name)) {
    return MakeApiError(ErrorCode::kTopicAlreadyExists, "Topic '{}' already exists.", name);
  }
  std::optional<std::string> problem = metadata::TopicNameProblem(name);
  if (metadata::HasCollisionCharacters(name)) {
    const auto* colliding = topics.by_unified_name.Find(metadata::UnifyCollisionCharacters(name));
    if (colliding != nullptr) {
      problem = fmt::format("Topic '{}' collides with existing topic: {}", name, *colliding->begin());
    }
  }
  if (problem.has_value()) return ApiError(ErrorCode::kInvalidTopicException, std::move(*problem));
  return ApiError();
}

ApiError AppendPlacedPartitions(const DecisionContext& context, const TopicId& topic, int32_t partitions,
                                int16_t replication_factor, LeaderEpoch epoch, RecordList* records) {
  Placement placement;
  DOHLE_RETURN_IF_API_ERROR(PlaceReplicas(UsableBrokers(context.image), partitions, replication_factor,
                                          context.random, &placement));
  DOHLE_RETURN_IF_API_ERROR(CheckHasActiveReplicas(context.image, placement));
  AppendPartitions(context, topic, PartitionIndex(0), placement, records, epoch);
  return ApiError();
}

Decision<kafka::CreateTopicsResponse> CreateTopics(const DecisionContext& context,
                                                   const kafka::CreateTopicsRequest& request) {
  return TopicCreation(context, request).Run();
}

Decision<kafka::CreatePartitionsResponse> CreatePartitions(const DecisionContext& context,
                                                           const kafka::CreatePartitionsRequest& request) {
  Decision<kafka::CreatePartitionsResponse> decision;
  const std::set<std::string_view> duplicates = DuplicateNames(request.topics);
  auto& results = decision.response.results;
  for (const std::string_view name : duplicates) {
    AddResult(name, ApiError(ErrorCode::kInvalidRequest, "Duplicate topic name."), &results);
  }
  int64_t added = 0;
  for (const auto& wanted : request.topics) {
    const metadata::TopicImage* topic = context.image.topics.Find(wanted.name.view());
    if (topic != nullptr && !duplicates.contains(wanted.name))
      added += std::max<int64_t>(int64_t{wanted.count} - topic->partition_count(), 0);
  }
  GrowthBudget budget;
  LeaderBalance leaders(context.image);
  for (const auto& topic : request.topics) {
    if (duplicates.contains(topic.name)) continue;
    if (added > kMaxPartitionsPerRequest) {
      AddResult(topic.name, ApiError(ErrorCode::kPolicyViolation, kTooManyAddedPartitions), &results);
      continue;
    }
    AddResult(topic.name, Grow(context, topic, /*prepared=*/false, &budget, &leaders, &decision.records),
              &results);
  }
  DOHLE_CHECK(results.size() == request.topics.size() || !duplicates.empty());
  DOHLE_CHECK(decision.records.size() <= kMaxRecordsPerRequest);
  if (request.validate_only) decision.records.clear();
  return decision;
}

}  // namespace dohle::controller
