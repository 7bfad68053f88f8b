#include "broker/metadata/delta.h"

#include <algorithm>
#include <variant>

#include "broker/metadata/record.h"
#include "broker/metadata/record_identity.h"
#include "broker/metadata/registration_fields.h"
#include "broker/metadata/topic_name.h"
#include "broker/metadata/user_registry_record.h"
#include "lib/base/check.h"

namespace dohle::metadata {
namespace {

constexpr int32_t kNoLeaderChange = -2;

// An epoch stays at its maximum, because a negative epoch would mean "unknown" to brokers and clients.
template <typename Epoch>
void Increment(Epoch* epoch) {
  if (epoch->value() < INT32_MAX) ++*epoch;
}

Replicas ToReplicas(const std::vector<int32_t>& ids) {
  Replicas replicas;
  replicas.reserve(ids.size());
  for (const int32_t id : ids) replicas.push_back(NodeId(id));
  return replicas;
}

int64_t& SettingsUsage(MetadataUsage& usage, const ConfigResource& resource) {
  const ConfigResourceType type = resource.type;
  if (type == ConfigResourceType::kTopic) return usage.topic_settings_bytes;
  if (type == ConfigResourceType::kGroup) return usage.group_settings_bytes;
  if (type == ConfigResourceType::kClientMetrics) return usage.client_metrics_settings_bytes;
  // The losses have a limit of their own, and must not take the room of users.
  if (type == ConfigResourceType::kUserRegistry && resource.name != kafka::kLossesResourceName)
    return resource.name == kafka::kAttachmentsResourceName ? usage.attachment_bytes
                                                            : usage.user_registry_bytes;
  return usage.broker_settings_bytes;
}

// Every setting counts the name of its resource, because a snapshot repeats that name.
int64_t SettingBytes(std::string_view resource, std::string_view name, std::string_view value) {
  return 128 + std::ssize(resource) + std::ssize(name) + std::ssize(value);
}

// Returns 0 if the ACL does not exist. The indexes of AclsImage hold copies of the name and the principal.
int64_t AclBytes(const AclsImage& acls, const Uuid& id) {
  const AclsImage::AclPtr* found = acls.by_id().Find(id);
  if (found == nullptr) return 0;
  const kafka::Acl& acl = **found;
  return 384 + 3 * std::ssize(acl.resource_name) + 2 * std::ssize(acl.principal) + std::ssize(acl.host);
}

Status SetRecoveryState(int8_t state, PartitionRegistration* partition) {
  if (state < 0 || state > 1) return DataLossError("unknown leader recovery state");
  partition->leader_recovery_state = static_cast<LeaderRecoveryState>(state);
  return OkStatus();
}

}  // namespace

bool ImageChanges::empty() const {
  return !everything && created_topics.empty() && deleted_topics.empty() && partitions.empty() &&
         configs.empty() && brokers.empty() && controllers.empty() && features.empty() && !producer_ids &&
         !acls && !others;
}

Status Apply(const kafka::PartitionChangeRecord& record, PartitionRegistration* partition) {
  if (record.replicas) partition->replicas = ToReplicas(*record.replicas);
  if (record.directories)
    partition->directories.assign(record.directories->begin(), record.directories->end());
  if (record.isr) partition->isr = ToReplicas(*record.isr);
  if (record.removing_replicas) partition->removing_replicas = ToReplicas(*record.removing_replicas);
  if (record.adding_replicas) partition->adding_replicas = ToReplicas(*record.adding_replicas);
  if (record.eligible_leader_replicas) partition->elr = ToReplicas(*record.eligible_leader_replicas);
  if (record.last_known_elr) partition->last_known_elr = ToReplicas(*record.last_known_elr);
  if (record.leader != kNoLeaderChange) {
    partition->leader = NodeId(record.leader);
    Increment(&partition->leader_epoch);
  }
  if (record.leader_recovery_state != -1) {
    DOHLE_RETURN_IF_ERROR(SetRecoveryState(record.leader_recovery_state, partition));
  }
  Increment(&partition->partition_epoch);
  return OkStatus();
}

namespace {

// Applies a record to an image, and lists what it changes. There is one overload for each record type.
class RecordReplay {
 public:
  RecordReplay(MetadataImage& image, ImageChanges& changes, std::string_view framed)
      : image_(image), changes_(changes), framed_(framed) {}

  // ---- Topics

  Status operator()(const kafka::TopicRecord& record) {
    if (image_.topics.by_id.Contains(record.topic_id)) {
      return DataLossError("topic id {} already exists", ToString(record.topic_id));
    }
    std::string name(record.name.view());
    if (image_.topics.ids.Contains(name)) {
      return DataLossError("topic {} already exists with a different id", name);
    }
    image_.topics.ids.Set(name, record.topic_id);
    if (HasCollisionCharacters(name)) {
      const std::string unified = UnifyCollisionCharacters(name);
      if (!image_.topics.by_unified_name.Contains(unified)) image_.topics.by_unified_name.Set(unified, {});
      image_.topics.by_unified_name.FindMutable(unified)->insert(name);
    }
    image_.topics.by_id.Set(record.topic_id, TopicImage{std::move(name), record.topic_id, {}});
    DOHLE_CHECK(image_.topics.ids.size() == image_.topics.by_id.size());
    if (!changes_.everything) changes_.created_topics.insert(record.topic_id);
    return OkStatus();
  }

  Status operator()(const kafka::RemoveTopicRecord& record) {
    const TopicImage* topic = image_.topics.Find(record.topic_id);
    if (topic == nullptr) return UnknownTopic(record.topic_id);
    const std::string name = topic->name;
    for (const auto& [index, partition] : topic->partitions)
      image_.usage.replicas -= std::ssize(partition.replicas);
    for (const auto& [key, value] : image_.configs.Topic(name))
      image_.usage.topic_settings_bytes -= SettingBytes(name, key, value);
    image_.topics.ids.Erase(name);
    if (auto* names = image_.topics.by_unified_name.FindMutable(UnifyCollisionCharacters(name));
        names != nullptr) {
      // A name without collision characters cannot share its unified form with another name.
      DOHLE_CHECK(names->contains(name));
      names->erase(name);
      if (names->empty()) image_.topics.by_unified_name.Erase(UnifyCollisionCharacters(name));
    }
    image_.topics.by_id.Erase(record.topic_id);
    DOHLE_CHECK(image_.topics.ids.size() == image_.topics.by_id.size());
    changes_.partitions.erase(record.topic_id);
    if (changes_.created_topics.erase(record.topic_id) == 0) changes_.deleted_topics[record.topic_id] = name;
    // Deleting a topic also deletes its configuration. The log has no separate records for that.
    if (image_.configs.by_resource.Erase(ConfigsImage::Key(ConfigResourceType::kTopic, name))) {
      changes_.configs.insert({ConfigResourceType::kTopic, name});
    }
    return OkStatus();
  }

  Status operator()(const kafka::PartitionRecord& record) {
    TopicImage* topic = image_.topics.by_id.FindMutable(record.topic_id);
    if (topic == nullptr) return UnknownTopic(record.topic_id);
    if (record.partition_id < 0) return DataLossError("negative partition id");
    PartitionRegistration partition;
    partition.replicas = ToReplicas(record.replicas);
    partition.directories.assign(record.directories.begin(), record.directories.end());
    partition.isr = ToReplicas(record.isr);
    partition.removing_replicas = ToReplicas(record.removing_replicas);
    partition.adding_replicas = ToReplicas(record.adding_replicas);
    if (record.eligible_leader_replicas) partition.elr = ToReplicas(*record.eligible_leader_replicas);
    if (record.last_known_elr) partition.last_known_elr = ToReplicas(*record.last_known_elr);
    partition.leader = NodeId(record.leader);
    partition.leader_epoch = LeaderEpoch(record.leader_epoch);
    partition.partition_epoch = PartitionEpoch(record.partition_epoch);
    DOHLE_RETURN_IF_ERROR(SetRecoveryState(record.leader_recovery_state, &partition));
    if (const PartitionRegistration* old = topic->Partition(PartitionIndex(record.partition_id)))
      image_.usage.replicas -= std::ssize(old->replicas);
    image_.usage.replicas += std::ssize(partition.replicas);
    topic->partitions.Set(PartitionIndex(record.partition_id), std::move(partition));
    MarkPartitionChanged(record.topic_id, record.partition_id);
    return OkStatus();
  }

  Status operator()(const kafka::PartitionChangeRecord& record) {
    TopicImage* topic = image_.topics.by_id.FindMutable(record.topic_id);
    if (topic == nullptr) return UnknownTopic(record.topic_id);
    PartitionRegistration* partition = topic->partitions.FindMutable(PartitionIndex(record.partition_id));
    if (partition == nullptr) {
      return DataLossError("the record changes the unknown partition {}-{}", topic->name,
                           record.partition_id);
    }
    if (!changes_.everything) CountElection(record, *partition);
    if (record.replicas)
      image_.usage.replicas += std::ssize(*record.replicas) - std::ssize(partition->replicas);
    DOHLE_RETURN_IF_ERROR(Apply(record, partition));
    MarkPartitionChanged(record.topic_id, record.partition_id);
    return OkStatus();
  }

  Status operator()(const kafka::ClearElrRecord& record) {
    if (record.topic_name.empty()) {
      // The loop iterates over a copy, because it modifies the map.
      for (const auto& [id, topic] : PersistentMap(image_.topics.by_id)) ClearElr(id);
      return OkStatus();
    }
    const TopicImage* topic = image_.topics.Find(record.topic_name.view());
    if (topic == nullptr) return DataLossError("ClearElrRecord for an unknown topic");
    ClearElr(topic->id);
    return OkStatus();
  }

  // ---- Configurations, features and producer IDs

  Status operator()(const kafka::ConfigRecord& stored) {
    const kafka::ConfigRecord record = FromStoredForm(stored);
    ConfigResource resource{static_cast<ConfigResourceType>(record.resource_type),
                            std::string(record.resource_name.view())};
    const std::string key = ConfigsImage::Key(resource.type, resource.name);
    if (record.value && !image_.configs.by_resource.Contains(key)) image_.configs.by_resource.Set(key, {});
    ConfigMap* configs = image_.configs.by_resource.FindMutable(key);
    int64_t& used = SettingsUsage(image_.usage, resource);
    if (configs != nullptr) {
      const auto old = configs->find(record.name.view());
      if (old != configs->end()) used -= SettingBytes(resource.name, old->first, old->second);
    }
    if (record.value) {
      used += SettingBytes(resource.name, record.name.view(), record.value->view());
      (*configs)[std::string(record.name.view())] = std::string(record.value->view());
    } else if (configs != nullptr) {
      configs->erase(std::string(record.name.view()));
      if (configs->empty()) image_.configs.by_resource.Erase(key);
    }
    changes_.configs.insert(std::move(resource));
    return OkStatus();
  }

  Status operator()(const kafka::FeatureLevelRecord& record) {
    std::string name(record.name.view());
    if (record.feature_level < 0) return DataLossError("negative feature level");
    if (record.feature_level == 0) {
      image_.features.finalized.erase(name);
    } else {
      image_.features.finalized[name] = record.feature_level;
    }
    changes_.features.insert(std::move(name));
    return OkStatus();
  }

  Status operator()(const kafka::ProducerIdsRecord& record) {
    if (record.next_producer_id < 0) return DataLossError("negative producer id");
    image_.next_producer_id = ProducerId(record.next_producer_id);
    image_.producer_ids_allocated = true;
    changes_.producer_ids = true;
    return OkStatus();
  }

  // ---- Brokers and controllers

  Status operator()(const kafka::RegisterBrokerRecord& record) {
    BrokerRegistration broker;
    broker.id = NodeId(record.broker_id);
    broker.epoch = BrokerEpoch(record.broker_epoch);
    broker.incarnation_id = record.incarnation_id;
    broker.endpoints = ToEndpoints(record.end_points);
    broker.features = ToFeatures(record.features);
    if (record.rack.has_value()) broker.rack = std::string(record.rack->view());
    broker.fenced = record.fenced;
    broker.in_controlled_shutdown = record.in_controlled_shutdown;
    broker.is_migrating_zk_broker = record.is_migrating_zk_broker;
    broker.log_dirs = record.log_dirs;
    std::sort(broker.log_dirs.begin(), broker.log_dirs.end());
    broker.cordoned_log_dirs = record.cordoned_log_dirs;
    changes_.brokers.insert(broker.id);
    image_.cluster.brokers.Set(broker.id, std::move(broker));
    return OkStatus();
  }

  Status operator()(const kafka::UnregisterBrokerRecord& record) {
    DOHLE_RETURN_IF_ERROR(FindBroker(record.broker_id, record.broker_epoch).status());
    image_.cluster.brokers.Erase(NodeId(record.broker_id));
    return OkStatus();
  }
  Status operator()(const kafka::FenceBrokerRecord& record) {
    DOHLE_ASSIGN_OR_RETURN(BrokerRegistration * broker, FindBroker(record.id, record.epoch));
    broker->fenced = true;
    return OkStatus();
  }
  Status operator()(const kafka::UnfenceBrokerRecord& record) {
    DOHLE_ASSIGN_OR_RETURN(BrokerRegistration * broker, FindBroker(record.id, record.epoch));
    broker->fenced = false;
    return OkStatus();
  }
  Status operator()(const kafka::BrokerRegistrationChangeRecord& record) {
    DOHLE_ASSIGN_OR_RETURN(BrokerRegistration * broker, FindBroker(record.broker_id, record.broker_epoch));
    if (record.fenced < -1 || record.fenced > 1 || record.in_controlled_shutdown < 0 ||
        record.in_controlled_shutdown > 1) {
      return DataLossError("the record contains an unknown change to a broker registration");
    }
    if (record.fenced != 0) broker->fenced = record.fenced > 0;
    if (record.in_controlled_shutdown != 0) broker->in_controlled_shutdown = true;
    if (!record.log_dirs.empty()) {
      broker->log_dirs = record.log_dirs;
      std::sort(broker->log_dirs.begin(), broker->log_dirs.end());
    }
    if (record.cordoned_log_dirs.has_value()) broker->cordoned_log_dirs = record.cordoned_log_dirs;
    return OkStatus();
  }

  Status operator()(const kafka::RegisterControllerRecord& record) {
    ControllerRegistration controller;
    controller.id = NodeId(record.controller_id);
    controller.incarnation_id = record.incarnation_id;
    controller.zk_migration_ready = record.zk_migration_ready;
    controller.endpoints = ToEndpoints(record.end_points);
    controller.features = ToFeatures(record.features);
    changes_.controllers.insert(controller.id);
    image_.cluster.controllers.Set(controller.id, std::move(controller));
    return OkStatus();
  }
  Status operator()(const kafka::UnregisterControllerRecord& record) {
    changes_.controllers.insert(NodeId(record.controller_id));
    image_.cluster.controllers.Erase(NodeId(record.controller_id));
    return OkStatus();
  }

  // ---- ACLs

  Status operator()(const kafka::AccessControlEntryRecord& record) {
    image_.usage.acl_bytes -= AclBytes(image_.acls, record.id);
    image_.acls.Add(record.id, kafka::ReadAcl(record, record.pattern_type));
    image_.usage.acl_bytes += AclBytes(image_.acls, record.id);
    changes_.acls = true;
    return OkStatus();
  }
  Status operator()(const kafka::RemoveAccessControlEntryRecord& record) {
    image_.usage.acl_bytes -= AclBytes(image_.acls, record.id);
    image_.acls.Remove(record.id);
    changes_.acls = true;
    return OkStatus();
  }

  // ---- Records that are stored without interpretation

  Status operator()(const kafka::ClientQuotaRecord& record) {
    return record.remove ? Erase(QuotaIdentity(record)) : Store(QuotaIdentity(record), record);
  }
  Status operator()(const kafka::UserScramCredentialRecord& record) {
    return Store(ScramIdentity(record.name, record.mechanism), record);
  }
  Status operator()(const kafka::RemoveUserScramCredentialRecord& record) {
    return Erase(ScramIdentity(record.name, record.mechanism));
  }
  Status operator()(const kafka::DelegationTokenRecord& record) {
    return Store(TokenIdentity(record.token_id), record);
  }
  Status operator()(const kafka::RemoveDelegationTokenRecord& record) {
    return Erase(TokenIdentity(record.token_id));
  }
  Status operator()(const kafka::ZkMigrationStateRecord& record) {
    return Store(ZkMigrationIdentity(), record);
  }

  // ---- Records that do not change the image (LogReplay handles transactions)

  Status operator()(const kafka::NoOpRecord&) { return OkStatus(); }
  Status operator()(const kafka::BeginTransactionRecord&) { return OkStatus(); }
  Status operator()(const kafka::EndTransactionRecord&) { return OkStatus(); }
  Status operator()(const kafka::AbortTransactionRecord&) { return OkStatus(); }

 private:
  // A snapshot can contain millions of partitions, and publishers ignore the list in that case.
  void MarkPartitionChanged(const TopicId& topic, int32_t partition) {
    if (!changes_.everything) changes_.partitions[topic].insert(PartitionIndex(partition));
  }
  // Classifies the election with the same criteria as Kafka's TopicDelta.
  void CountElection(const kafka::PartitionChangeRecord& record, const PartitionRegistration& before) {
    if (record.leader_recovery_state == static_cast<int8_t>(LeaderRecoveryState::kRecovering))
      ++changes_.unclean_elections;
    if (absl::c_linear_search(before.elr, NodeId(record.leader))) ++changes_.elections_from_elr;
  }
  static Status UnknownTopic(const TopicId& id) {
    return DataLossError("the record refers to the unknown topic id {}", ToString(id));
  }
  // Returns the registration that a record modifies, and marks the broker as changed.
  StatusOr<BrokerRegistration*> FindBroker(int32_t id, int64_t epoch) {
    BrokerRegistration* broker = image_.cluster.brokers.FindMutable(NodeId(id));
    if (broker == nullptr) return DataLossError("the record refers to the unknown broker {}", id);
    if (broker->epoch != BrokerEpoch(epoch)) {
      return DataLossError("the record refers to epoch {} of broker {}, but the broker's epoch is {}", epoch,
                           id, broker->epoch.value());
    }
    changes_.brokers.insert(NodeId(id));
    return broker;
  }
  void ClearElr(TopicId id) {
    const TopicImage before = *image_.topics.Find(id);
    for (const auto& [index, partition] : before.partitions) {
      if (partition.elr.empty() && partition.last_known_elr.empty()) continue;
      PartitionRegistration* cleared = image_.topics.by_id.FindMutable(id)->partitions.FindMutable(index);
      DOHLE_CHECK(cleared != nullptr && cleared != &partition);  // The copy in `before` must not change.
      cleared->elr.clear();
      cleared->last_known_elr.clear();
      Increment(&cleared->partition_epoch);
      changes_.partitions[id].insert(index);
    }
  }
  template <typename Record>
  Status Store(std::string identity, const Record&) {
    image_.others.Set(std::move(identity), RawRecord{Record::kMetadataRecordType, std::string(framed_)});
    changes_.others = true;
    return OkStatus();
  }
  // A replay on top of a snapshot may remove an entry that does not exist. Kafka tolerates that for quotas,
  // and it is harmless for the other types too.
  Status Erase(const std::string& identity) {
    image_.others.Erase(identity);
    changes_.others = true;
    return OkStatus();
  }

  MetadataImage& image_;
  ImageChanges& changes_;
  std::string_view framed_;
};

}  // namespace

Status MetadataDelta::Replay(std::string_view framed) {
  auto record = kafka::DecodeMetadataRecord(framed);
  if (!record.ok()) return record.status();
  return std::visit(RecordReplay(image_, changes_, framed), *record);
}

Status MetadataDelta::Replay(const VersionedRecord& record) {
  DOHLE_ASSIGN_OR_RETURN(const std::string framed,
                         kafka::TryEncodeMetadataRecord(record.record, record.version));
  return std::visit(RecordReplay(image_, changes_, framed), record.record);
}

void MetadataDelta::SetKraftVersion(int16_t level) {
  if (image_.features.kraft_version == level) return;
  image_.features.kraft_version = level;
  changes_.features.insert(std::string(kKraftVersion));
}

MetadataUpdate MetadataDelta::Take(const Provenance& provenance) {
  DOHLE_CHECK(image_.topics.by_unified_name.size() <= image_.topics.ids.size());
  image_.provenance = provenance;
  MetadataUpdate update{base_, std::make_shared<const MetadataImage>(image_), std::move(changes_)};
  base_ = update.after;
  changes_ = {};
  return update;
}

}  // namespace dohle::metadata
