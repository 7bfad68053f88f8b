// A MetadataImage is the complete cluster metadata at one offset of the metadata log. A published image is
// immutable and shared by pointer, so any thread that holds the pointer may read it without a lock. Copies
// are cheap (see persistent_map.h), and MetadataDelta builds the next image from the previous one.
//
// The metadata that this broker interprets is decoded into the structs below. Quotas, SCRAM credentials
// and delegation tokens are kept as raw records, so that a snapshot preserves them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/container/inlined_vector.h"
#include "broker/metadata/acls_image.h"
#include "broker/metadata/persistent_map.h"
#include "broker/raft/types.h"
#include "lib/base/ids.h"
#include "lib/kafka/key_order.h"

namespace dohle::metadata {

// Lists of replicas and of their log directories. Up to four replicas and three directories are stored
// without a heap allocation. An allocation would cost more than the unused space in partitions with fewer
// replicas.
using Replicas = absl::InlinedVector<NodeId, 4>;
using Directories = absl::InlinedVector<DirectoryId, 3>;

enum class LeaderRecoveryState : int8_t { kRecovered = 0, kRecovering = 1 };

// The state of one partition, as set by PartitionRecord and PartitionChangeRecord.
struct PartitionRegistration {
  Replicas replicas;
  // The log directory of each replica, in the order of `replicas` (KIP-858). It may be empty if
  // metadata.version is below 3.7-IV2.
  Directories directories;
  Replicas isr;
  Replicas removing_replicas;
  Replicas adding_replicas;
  Replicas elr;  // The eligible leader replicas (KIP-966).
  Replicas last_known_elr;
  NodeId leader = kNoNode;
  LeaderRecoveryState leader_recovery_state = LeaderRecoveryState::kRecovered;
  LeaderEpoch leader_epoch{0};
  PartitionEpoch partition_epoch{0};

  bool HasReplica(NodeId broker) const { return absl::c_linear_search(replicas, broker); }
  bool InIsr(NodeId broker) const { return absl::c_linear_search(isr, broker); }
  // Returns the log directory of the replica on `broker`. Returns kUnassignedDirectory if the broker has no
  // replica or its directory is unknown.
  DirectoryId DirectoryOf(NodeId broker) const;
  NodeId preferred_leader() const { return replicas.empty() ? kNoNode : replicas.front(); }

  friend bool operator==(const PartitionRegistration&, const PartitionRegistration&) = default;
};

struct TopicImage {
  std::string name;
  TopicId id;
  PersistentMap<PartitionIndex, PartitionRegistration> partitions;  // The keys run from 0 to size() - 1.

  const PartitionRegistration* Partition(PartitionIndex index) const { return partitions.Find(index); }
  int32_t partition_count() const { return static_cast<int32_t>(partitions.size()); }
};

struct TopicsImage {
  PersistentMap<TopicId, TopicImage> by_id;
  PersistentMap<std::string, TopicId> ids;
  // The topic names that contain '.' or '_', indexed by their normalized form (see topic_name.h). The index
  // detects a new name that would collide with an existing one.
  PersistentMap<std::string, std::set<std::string>> by_unified_name;

  const TopicImage* Find(const TopicId& id) const { return by_id.Find(id); }
  const TopicImage* Find(std::string_view name) const {
    const TopicId* id = ids.Find(name);
    return id == nullptr ? nullptr : by_id.Find(*id);
  }
  const PartitionRegistration* Partition(std::string_view name, PartitionIndex index) const {
    const TopicImage* topic = Find(name);
    return topic == nullptr ? nullptr : topic->Partition(index);
  }
};

struct ListenerEndpoint {
  std::string name;  // The name of the listener, such as "PLAINTEXT".
  std::string host;
  uint16_t port = 0;
  int16_t security_protocol = 0;  // 0 is PLAINTEXT, 1 is SSL, 2 is SASL_PLAINTEXT and 3 is SASL_SSL.

  friend bool operator==(const ListenerEndpoint&, const ListenerEndpoint&) = default;
};

struct FeatureRange {
  int16_t min = 0;
  int16_t max = 0;

  friend bool operator==(const FeatureRange&, const FeatureRange&) = default;
};
using SupportedFeatures = std::map<std::string, FeatureRange, std::less<>>;

struct BrokerRegistration {
  NodeId id = kNoNode;
  BrokerEpoch epoch{-1};
  Uuid incarnation_id;
  std::vector<ListenerEndpoint> endpoints;
  SupportedFeatures features;
  std::optional<std::string> rack;
  bool fenced = true;
  bool in_controlled_shutdown = false;
  bool is_migrating_zk_broker = false;
  std::vector<DirectoryId> log_dirs;  // The online log directories, sorted as in Apache Kafka.
  // The cordoned log directories, or nullopt if the broker has not reported them.
  std::optional<std::vector<DirectoryId>> cordoned_log_dirs;

  // Returns the endpoint of `listener`, or null if the broker has none.
  const ListenerEndpoint* Endpoint(std::string_view listener) const;
  // Returns whether the broker is neither fenced nor in controlled shutdown. Only such a broker may join an
  // ISR or become a leader.
  bool active() const { return !fenced && !in_controlled_shutdown; }

  friend bool operator==(const BrokerRegistration&, const BrokerRegistration&) = default;
};

struct ControllerRegistration {
  NodeId id = kNoNode;
  Uuid incarnation_id;
  bool zk_migration_ready = false;
  std::vector<ListenerEndpoint> endpoints;
  SupportedFeatures features;

  friend bool operator==(const ControllerRegistration&, const ControllerRegistration&) = default;
};

struct ClusterImage {
  PersistentMap<NodeId, BrokerRegistration> brokers;
  PersistentMap<NodeId, ControllerRegistration> controllers;

  const BrokerRegistration* Broker(NodeId id) const { return brokers.Find(id); }
  bool IsActive(NodeId id) const {
    const BrokerRegistration* broker = Broker(id);
    return broker != nullptr && broker->active();
  }
};

inline constexpr std::string_view kMetadataVersion = "metadata.version";
inline constexpr std::string_view kKraftVersion = "kraft.version";
inline constexpr std::string_view kElrVersion = "eligible.leader.replicas.version";
inline constexpr std::string_view kGroupVersion = "group.version";
inline constexpr std::string_view kTransactionVersion = "transaction.version";
inline constexpr std::string_view kShareVersion = "share.version";
inline constexpr std::string_view kStreamsVersion = "streams.version";

struct FeaturesImage {
  // The finalized feature levels. Features at level 0 are omitted. The map includes metadata.version, but not
  // kraft.version, which is stored in control records.
  std::map<std::string, int16_t, std::less<>> finalized;
  int16_t kraft_version = 0;

  int16_t Level(std::string_view feature) const;  // Returns 0 if `feature` is not finalized.
  int16_t metadata_version() const { return Level(kMetadataVersion); }
  bool elr_enabled() const { return Level(kElrVersion) > 0; }
};

// The values match ConfigResource.Type in the Kafka protocol.
enum class ConfigResourceType : int8_t {
  kUnknown = 0,
  kTopic = 2,
  kBroker = 4,
  kBrokerLogger = 8,
  kClientMetrics = 16,
  kGroup = 32,
  kUserRegistry = 100,  // Only Dohle has this type (see lib/kafka/user_registry.h).
};

struct ConfigResource {
  ConfigResourceType type = ConfigResourceType::kUnknown;
  std::string name;  // For kBroker, an empty name stands for the cluster-wide defaults.

  friend auto operator<=>(const ConfigResource&, const ConfigResource&) = default;
};
// Returns a text such as "ConfigResource(type=TOPIC, name='demo')".
std::string ToString(const ConfigResource& resource);

using ConfigMap = std::map<std::string, std::string, std::less<>>;

struct ConfigsImage {
  // The dynamic configuration of each resource. Key() builds the keys, and Resource() parses them.
  PersistentMap<std::string, ConfigMap> by_resource;

  static std::string Key(ConfigResourceType type, std::string_view name);
  static ConfigResource Resource(std::string_view key);
  // Returns the configuration of a resource, which is empty if nothing is set. The reference is valid as long
  // as the image exists.
  const ConfigMap& Find(ConfigResourceType type, std::string_view name) const;
  const ConfigMap& Topic(std::string_view name) const { return Find(ConfigResourceType::kTopic, name); }
};

// A metadata record that is stored without interpretation. `value` is the framed record (KIP-631).
struct RawRecord {
  int16_t type = 0;
  std::string value;
};

// The position in the metadata log that an image corresponds to.
struct Provenance {
  Offset last_contained_offset{-1};
  LeaderEpoch last_contained_epoch{-1};
  int64_t last_contained_log_time_ms = -1;

  Offset end_offset() const { return last_contained_offset + 1; }
};

// The amounts of metadata that would take a scan of the image to determine. MetadataDelta keeps them up to date.
// The sizes in bytes estimate the memory that the metadata takes.
struct MetadataUsage {
  int64_t replicas = 0;
  int64_t topic_settings_bytes = 0;
  int64_t broker_settings_bytes = 0;
  int64_t group_settings_bytes = 0;
  int64_t client_metrics_settings_bytes = 0;
  int64_t user_registry_bytes = 0;
  int64_t attachment_bytes = 0;
  int64_t acl_bytes = 0;

  friend bool operator==(const MetadataUsage&, const MetadataUsage&) = default;
};

struct MetadataImage {
  Provenance provenance;
  FeaturesImage features;
  ClusterImage cluster;
  TopicsImage topics;
  ConfigsImage configs;
  AclsImage acls;
  // The first ID of the next block of producer IDs. It is only meaningful if `producer_ids_allocated` is
  // true.
  ProducerId next_producer_id{0};
  bool producer_ids_allocated = false;
  // The raw records for client quotas, SCRAM credentials, delegation tokens and the ZooKeeper migration
  // state. Each key is built from the record's type and its identifying fields (see record_identity.h).
  PersistentMap<std::string, RawRecord> others;
  MetadataUsage usage;

  bool empty() const { return provenance.last_contained_offset < Offset(0) && features.finalized.empty(); }
  // Returns nothing if `topic` is null or does not keep the order of its keys. Each call parses the settings.
  std::optional<kafka::KeyOrder> KeyOrderOf(const TopicImage* topic) const;
};

using ImagePtr = std::shared_ptr<const MetadataImage>;

}  // namespace dohle::metadata
