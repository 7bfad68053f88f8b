// The spec and the status of the Topic resource, as plain data. topic_fields.cc describes each field for the
// CRD and the reference, including what omitting the field means.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/api/condition.h"
#include "operator/api/external_security.h"
#include "operator/api/observed.h"

namespace dohle::api {

// Selects what a Topic does when its Kafka topic already exists.
enum class AdoptionPolicy {
  kAdopt,   // The Topic manages the existing topic.
  kRefuse,  // The Topic reports a condition and leaves the topic unchanged.
};

// Selects whether the records of one key may end up in two partitions.
enum class KeyOrder {
  kStrict,   // Autoscaling adds partitions only if no record of the topic has a key.
  kRelaxed,  // Autoscaling may add partitions unless the topic is compacted.
};

// The function with which producers choose the partition of a key. The order is that of kafka::Partitioner.
enum class KeyPartitioner { kMurmur2, kCrc32, kFnv1a };

// Selects what happens to a record that a producer sends to the former partition of its key.
enum class LateRecords { kAccept, kRefuse };

// Makes every growth of a topic keep the order of its keys.
struct PreserveKeyOrder {
  std::optional<KeyPartitioner> partitioner;  // If it is unset, the operator adopts the one that matches.
  LateRecords late_records = LateRecords::kAccept;
};

// Records how a Topic came to manage its Kafka topic.
enum class TopicOrigin { kCreated, kAdopted };

inline constexpr int32_t kDefaultTargetLagSeconds = 60;

// Configures the autoscaling of partitions.
struct TopicAutoscaling {
  int32_t max_partitions = 0;
  std::optional<std::string> target_bytes_per_second;  // A Kubernetes quantity for each partition.
  int32_t target_lag_seconds = kDefaultTargetLagSeconds;
  KeyOrder key_order = KeyOrder::kStrict;
  bool dry_run = false;  // If true, the autoscaler reports its decisions but adds no partition.
};

inline constexpr int32_t kDefaultDeletionGraceSeconds = 24 * 3600;

// Fields that could destroy data by falling back to a default have no default in the schema, so that the
// operator can distinguish an omitted field from an explicit value.
struct TopicSpec {
  std::optional<std::string> cluster;            // The name of a Cluster in the same namespace. Immutable.
  std::optional<std::string> bootstrap_servers;  // "host:port,host:port" of any Kafka cluster. Immutable.
  std::optional<std::string> topic_name;         // Defaults to metadata.name. Immutable.
  std::optional<int32_t> partitions;
  std::optional<int32_t> replicas;
  StringPairs config;  // Kafka's topic properties.
  std::optional<DeletionPolicy> deletion_policy;
  std::optional<int32_t> deletion_grace_period_seconds;  // Defaults to kDefaultDeletionGraceSeconds.
  AdoptionPolicy adoption_policy = AdoptionPolicy::kAdopt;
  std::optional<TopicAutoscaling> autoscaling;
  std::optional<PreserveKeyOrder> preserve_key_order;  // It applies only with `cluster`.
  std::optional<TopicRestore> restore;                 // It applies only with `cluster`.
  // These two fields apply only with `bootstrap_servers`.
  std::optional<TopicTls> tls;
  std::optional<TopicAuthentication> authentication;

  // Returns the number of partitions that the topic must have at least.
  int32_t MinPartitions() const { return partitions.value_or(1); }
};

// The lag of one group: its number of unread records, and the age of the oldest one.
struct TopicLag {
  std::string group;
  int64_t records = 0;
  double seconds = 0;
  int32_t members = 0;
  // These three are from kafka::lag::GroupVerdict. `bottleneck` is empty unless the group falls behind.
  std::string verdict = {};
  std::string bottleneck = {};
  std::optional<int32_t> consumers_needed = std::nullopt;
};

// The measurements of a topic that appear in its status.
struct TopicMetrics {
  Observed<int64_t> bytes;
  Observed<double> bytes_in_per_second, bytes_out_per_second, records_in_per_second;
  std::optional<TopicLag> largest_lag;
  TieredBytes tiered;  // Both sizes are unknown for a topic that is not tiered.

  // Replaces all measurements of a struct that includes them.
  void SetMetrics(const TopicMetrics& metrics) { *this = metrics; }
};

// topic_fields.cc describes the phases.
enum class KeyOrderPhase { kVerifying, kMismatch, kReady, kPreparing, kSwitching, kDraining };

// A partition that a group gets only after it has read the partition `waits_for` up to its barrier.
struct WithheldPartition {
  std::string group;
  int32_t partition = 0;
  int32_t waits_for = 0;

  bool operator==(const WithheldPartition&) const = default;
};

struct KeyOrderStatus {
  std::optional<KeyPartitioner> partitioner;  // Unset until one is declared or adopted.
  KeyOrderPhase phase = KeyOrderPhase::kVerifying;
  std::optional<int64_t> late_records;  // Unset until it has been measured.
  std::vector<std::string> late_producers;
  std::vector<WithheldPartition> waiting;
  std::vector<std::string> groups_without_offsets;
  std::vector<std::string> producers_at_risk;

  bool operator==(const KeyOrderStatus&) const = default;
};

struct TopicStatus : TopicMetrics {
  int64_t observed_generation = 0;
  std::vector<Condition> conditions;
  std::string cluster_id;  // The id of the Kafka cluster that the Topic's address last led to.
  std::string topic_name;
  std::string topic_id;  // Empty unless this Topic manages the topic. It has 22 characters of base64.
  std::optional<TopicOrigin> origin;              // Unset until the resource manages a topic.
  std::optional<DeletionPolicy> deletion_policy;  // The policy in effect, which outlives the spec's field.
  bool mirror = false;      // True while the link copies the topic, which is read-only until its promotion.
  StringPairs kept_config;  // Overrides that the spec omits but whose removal would shorten retention.
  // The last known shape of the topic, with which a lost topic is created again. Both are 0, and absent from
  // the JSON form, until the topic has been observed.
  int32_t partitions = 0, replicas = 0;
  std::optional<AutoscalingStatus> autoscaling;
  std::optional<KeyOrderStatus> key_order;
  std::optional<RestoreStatus> restore;
  RawJson effective;  // The protections in effect (protections.h).
};

}  // namespace dohle::api
