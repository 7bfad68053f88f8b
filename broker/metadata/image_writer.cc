#include "broker/metadata/image_writer.h"

#include "broker/metadata/format.h"
#include "broker/metadata/user_registry_record.h"
#include "lib/base/check.h"

namespace dohle::metadata {
namespace {

constexpr int16_t kElrRecords = 23;              // 4.0-IV1
constexpr int16_t kDirectoryAssignment = 17;     // 3.7-IV2
constexpr int16_t kCordonedLogDirs = 30;         // 4.3-IV0
constexpr int16_t kMigration = 8;                // 3.4-IV0
constexpr int16_t kControllerRegistration = 15;  // 3.7-IV0

std::vector<int32_t> Ids(const Replicas& replicas) {
  std::vector<int32_t> ids;
  ids.reserve(replicas.size());
  for (const NodeId id : replicas) ids.push_back(id.value());
  return ids;
}

template <typename T>
std::vector<T> FeatureList(const SupportedFeatures& features) {
  std::vector<T> list;
  for (const auto& [name, range] : features) {
    list.push_back(
        {.name = std::string(name), .min_supported_version = range.min, .max_supported_version = range.max});
  }
  return list;
}

template <typename T>
std::vector<T> EndpointList(const std::vector<ListenerEndpoint>& endpoints) {
  std::vector<T> list;
  for (const ListenerEndpoint& endpoint : endpoints) {
    list.push_back(
        {std::string(endpoint.name), std::string(endpoint.host), endpoint.port, endpoint.security_protocol});
  }
  return list;
}

using Sink = std::function<void(std::string)>;

void Write(const VersionedRecord& record, const Sink& write) {
  write(kafka::EncodeMetadataRecord(record.record, record.version));
}

void WriteFeature(std::string_view name, int16_t level, const Sink& write) {
  Write({kafka::FeatureLevelRecord{.name = name, .feature_level = level}, 0}, write);
}

void WriteConfigs(const ConfigsImage& image, const Sink& write) {
  for (const auto& [key, configs] : image.by_resource) {
    DOHLE_CHECK(!configs.empty());  // The resource would be missing after the snapshot is loaded.
    const ConfigResource resource = ConfigsImage::Resource(key);
    for (const auto& [name, value] : configs) {
      kafka::ConfigRecord record;
      record.resource_type = static_cast<int8_t>(resource.type);
      record.resource_name = resource.name;
      record.name = name;
      record.value = kafka::Text(value);
      Write({ToStoredForm(std::move(record)), 0}, write);
    }
  }
}

void WriteAcls(const AclsImage& acls, const Sink& write) {
  for (const auto& [id, acl] : acls.by_id()) {
    kafka::AccessControlEntryRecord record;
    record.id = id;
    kafka::WriteAcl(*acl, &record);
    Write({std::move(record), 0}, write);
  }
}

template <typename Record>
void WriteRawRecords(const MetadataImage& image, const Sink& write) {
  for (const auto& [identity, raw] : image.others) {
    if (raw.type == Record::kMetadataRecordType) write(raw.value);
  }
}

}  // namespace

int16_t RegisterBrokerRecordVersion(int16_t metadata_version) {
  if (metadata_version >= kCordonedLogDirs) return 4;
  if (metadata_version >= kDirectoryAssignment) return 3;
  if (metadata_version >= kMigration) return 2;
  return 1;
}

int16_t PartitionRecordVersion(int16_t metadata_version) {
  if (metadata_version >= kElrRecords) return 2;
  if (metadata_version >= kDirectoryAssignment) return 1;
  return 0;
}

int16_t PartitionChangeRecordVersion(int16_t metadata_version) {
  return PartitionRecordVersion(metadata_version);
}

VersionedRecord ToRecord(const TopicId& topic, PartitionIndex index, const PartitionRegistration& partition,
                         int16_t metadata_version) {
  kafka::PartitionRecord record;
  record.partition_id = index.value();
  record.topic_id = topic;
  record.replicas = Ids(partition.replicas);
  record.isr = Ids(partition.isr);
  record.removing_replicas = Ids(partition.removing_replicas);
  record.adding_replicas = Ids(partition.adding_replicas);
  record.leader = partition.leader.value();
  record.leader_recovery_state = static_cast<int8_t>(partition.leader_recovery_state);
  record.leader_epoch = partition.leader_epoch.value();
  record.partition_epoch = partition.partition_epoch.value();
  record.directories.assign(partition.directories.begin(), partition.directories.end());
  if (!partition.elr.empty()) record.eligible_leader_replicas = Ids(partition.elr);
  if (!partition.last_known_elr.empty()) record.last_known_elr = Ids(partition.last_known_elr);
  return {std::move(record), PartitionRecordVersion(metadata_version)};
}

VersionedRecord ToRecord(const BrokerRegistration& broker, int16_t metadata_version) {
  kafka::RegisterBrokerRecord record;
  record.broker_id = broker.id.value();
  record.is_migrating_zk_broker = broker.is_migrating_zk_broker;
  record.incarnation_id = broker.incarnation_id;
  record.broker_epoch = broker.epoch.value();
  record.end_points = EndpointList<kafka::RegisterBrokerRecord::BrokerEndpoint>(broker.endpoints);
  record.features = FeatureList<kafka::RegisterBrokerRecord::BrokerFeature>(broker.features);
  record.rack = broker.rack ? std::optional(kafka::Text::Copy(*broker.rack)) : std::nullopt;
  record.fenced = broker.fenced;
  record.in_controlled_shutdown = broker.in_controlled_shutdown;
  record.log_dirs = broker.log_dirs;
  record.cordoned_log_dirs = broker.cordoned_log_dirs;
  return {std::move(record), RegisterBrokerRecordVersion(metadata_version)};
}

VersionedRecord ToRecord(const ControllerRegistration& controller) {
  kafka::RegisterControllerRecord record;
  record.controller_id = controller.id.value();
  record.incarnation_id = controller.incarnation_id;
  record.zk_migration_ready = controller.zk_migration_ready;
  record.end_points = EndpointList<kafka::RegisterControllerRecord::ControllerEndpoint>(controller.endpoints);
  record.features = FeatureList<kafka::RegisterControllerRecord::ControllerFeature>(controller.features);
  return {std::move(record), 0};
}

void WriteImage(const MetadataImage& image, const std::function<void(std::string)>& write) {
  // metadata.version comes first, because it determines how the other records are read.
  const int16_t version = image.features.metadata_version();
  if (version > 0) WriteFeature(kMetadataVersion, version, write);
  for (const auto& [name, level] : image.features.finalized) {
    if (name != kMetadataVersion) WriteFeature(name, level, write);
  }
  WriteRawRecords<kafka::ZkMigrationStateRecord>(image, write);
  for (const auto& [id, broker] : image.cluster.brokers) Write(ToRecord(broker, version), write);
  if (version >= kControllerRegistration) {
    for (const auto& [id, controller] : image.cluster.controllers) Write(ToRecord(controller), write);
  }
  for (const auto& [id, topic] : image.topics.by_id) {
    DOHLE_CHECK(topic.id == id);
    Write({kafka::TopicRecord{.name = topic.name, .topic_id = id}, 0}, write);
    for (const auto& [index, partition] : topic.partitions)
      Write(ToRecord(id, index, partition, version), write);
  }
  WriteConfigs(image.configs, write);
  WriteRawRecords<kafka::ClientQuotaRecord>(image, write);
  if (image.producer_ids_allocated) {
    const int64_t next = image.next_producer_id.value();
    Write({kafka::ProducerIdsRecord{.broker_id = -1, .broker_epoch = -1, .next_producer_id = next}, 0},
          write);
  }
  WriteAcls(image.acls, write);
  WriteRawRecords<kafka::UserScramCredentialRecord>(image, write);
  WriteRawRecords<kafka::DelegationTokenRecord>(image, write);
}

}  // namespace dohle::metadata
