#include "broker/archive/restore_control/topic_decisions.h"

#include <algorithm>

#include "broker/archive/catalog/restore_state.h"
#include "broker/archive/catalog/retention_defaults.h"
#include "broker/controller/create_topics.h"
#include "broker/controller/partition_change.h"
#include "broker/controller/tiered_topics.h"
#include "broker/storage/producers/producer_state.h"
#include "lib/base/check.h"
#include "lib/base/parse_number.h"
#include "lib/kafka/format_feature.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/link_properties.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::archive {
namespace {

using controller::ConfigChange;
using controller::DecisionContext;
using metadata::ConfigResourceType;
using metadata::MetadataImage;
using metadata::RecordList;

// The limit for the encoded backup::TopicRestore, which is stored in a topic setting. A setting can hold at
// most 32,767 bytes, and the value still grows a little at the end of a restore.
constexpr size_t kMaxOriginBytes = 32'000;
constexpr int64_t kMinRetentionHoldMs = 3'600'000;
constexpr int64_t kEpochClockStartSeconds = 1'767'225'600;  // The start of the year 2026.

int64_t NumberSetting(const metadata::ConfigMap& settings, std::string_view name, int64_t otherwise) {
  const auto found = settings.find(name);
  return found == settings.end() ? otherwise : ParseNumber<int64_t>(found->second).value_or(otherwise);
}

// Returns the first leader epoch for a restored topic. Clients ignore a leader whose epoch is below one that
// they have already seen. They may have seen elections after the restore point, or an earlier restore of the
// same restore point. The result therefore exceeds all archived epochs, and also grows by one with each
// second of wall time. `replaced` is the existing topic that the restore replaces, or null.
StatusOr<LeaderEpoch> RestoredLeaderEpoch(const LoadedPoint& loaded, const TopicId& topic,
                                          const metadata::TopicImage* replaced, int64_t now_ms) {
  const int64_t point_seconds = loaded.point().time_ms / 1000;
  int64_t epoch = std::max<int64_t>(0, point_seconds - kEpochClockStartSeconds);
  const auto raise = [&epoch](const auto* logs) {
    if (logs == nullptr) return;
    for (const auto& [index, log] : *logs) {
      for (const storage::EpochStart& start : log->epochs)
        epoch = std::max<int64_t>(epoch, start.epoch.value());
    }
  };
  raise(loaded.catalog.backups.Find(topic));
  raise(loaded.catalog.topics.Find(topic));
  epoch += storage::kRestoreEpochGap;
  if (replaced != nullptr) {
    for (const auto& [index, partition] : replaced->partitions)
      epoch = std::max(epoch, int64_t{partition.leader_epoch.value()} + 1);
  }
  if (epoch >= INT32_MAX)
    return FailedPreconditionError(
        "The topic with the id {} has no leader epochs left. Choose an earlier point.", ToString(topic));
  // Half of the remaining epochs are always left for later elections.
  epoch += std::clamp<int64_t>(now_ms / 1000 - point_seconds, 0, (INT32_MAX - epoch) / 2);
  DOHLE_CHECK(epoch >= storage::kRestoreEpochGap && epoch < INT32_MAX);
  return LeaderEpoch(static_cast<int32_t>(epoch));
}

// Returns the default retention settings of the archived cluster's brokers that applied to `topic`, because
// it did not set its own.
metadata::ConfigMap InheritedSettings(const MetadataImage& archived, const std::string& topic) {
  if (kafka::IsInternalTopic(topic)) return {};
  metadata::ConfigMap inherited = ArchivedRetentionDefaults(archived);
  std::erase_if(inherited,
                [&](const auto& entry) { return archived.configs.Topic(topic).contains(entry.first); });
  // The brokers never compact a tiered topic, whatever their default is.
  if (const auto policy = inherited.find("cleanup.policy");
      policy != inherited.end() && controller::IsTiered(archived, topic))
    policy->second = kafka::ListContains(policy->second, "delete") ? "delete" : "";
  return inherited;
}

// Returns whether every replica of `topic` is known to have `value` as its default for the setting `name`.
bool IsDefaultOfAllReplicas(const metadata::TopicImage& topic, const BrokerRetention& retention,
                            const std::string& name, const std::string& value) {
  for (const auto& [index, partition] : topic.partitions) {
    for (const NodeId replica : partition.replicas) {
      const auto defaults = retention.find(replica);
      if (defaults == retention.end() || !defaults->second.contains(name) ||
          defaults->second.at(name) != value)
        return false;
    }
  }
  return true;
}

// Returns the settings for the restored topic `target`. The archived settings are not validated again,
// because an obsolete one must not prevent a restore.
metadata::ConfigMap RestoredSettings(const DecisionContext& context, const LoadedPoint& loaded,
                                     const std::string& target, backup::TopicRestore origin) {
  metadata::ConfigMap settings = loaded.metadata.image.configs.Topic(origin.source_topic);
  // Store the old brokers' default retention as explicit settings of the topic. The defaults of this
  // cluster's brokers are unknown here, and a shorter retention could delete the restored records.
  for (const auto& [name, value] : InheritedSettings(loaded.metadata.image, origin.source_topic)) {
    settings[name] = value;
    origin.inherited_settings.push_back(name);
  }
  origin.from_mirror = settings.erase(std::string(kafka::kLinkSourceProperty)) > 0;
  // If the topic was promoted from a mirror, the record of that promotion is kept only under the same name.
  // Without the record, the operator's Topic resource of that name would remove the settings that the cluster
  // link has copied.
  if (target != origin.source_topic) settings.erase(std::string(kafka::kLinkResultProperty));
  settings.erase(std::string(kafka::kRestorePendingProperty));
  if (!origin.with_cluster) settings.erase(std::string(kafka::kRestoreResultProperty));
  if (context.config.dohle_object_storage_url.empty() ||
      (origin.bucket && controller::BrokerWithoutObjectStorage(context.image))) {
    settings.erase(std::string(controller::kRemoteStorageProperty));
    settings.erase("dohle.remote.log.recall");
  }
  const int32_t replicas = origin.lowered_replication_factor;
  const int64_t inherited =
      NumberSetting(context.image.configs.Find(ConfigResourceType::kBroker, ""), controller::kMinIsrProperty,
                    context.config.topic_defaults.min_insync_replicas);
  if (replicas > 0 && NumberSetting(settings, controller::kMinIsrProperty, inherited) > replicas)
    settings[std::string(controller::kMinIsrProperty)] = std::to_string(replicas);
  if (!kafka::IsInternalTopic(origin.source_topic))
    settings[std::string(kafka::kRestoreSourceProperty)] = backup::Encode(origin);
  return settings;
}

Status CheckRestoredName(const MetadataImage& image, const std::string& name, bool replaces) {
  if (image.topics.Find(name) != nullptr) {
    if (replaces) return OkStatus();
    return MakeStatus(StatusCode::kAlreadyExists,
                      "The topic {} exists. Choose another name, or discard its records with `dohle backup "
                      "restore --replace`.",
                      name);
  }
  const controller::ApiError error = controller::CheckNewTopicName(image, name);
  return error.ok() ? OkStatus() : InvalidArgumentError("{}", error.message.value_or(""));
}

bool IsFromCurrentLeader(const MetadataImage& image, const backup::PartitionReport& report) {
  const metadata::TopicImage* topic =
      report.offsets ? image.topics.Find(kafka::kConsumerOffsetsTopic) : image.topics.Find(report.topic_id);
  const auto* partition = topic == nullptr ? nullptr : topic->Partition(PartitionIndex(report.partition));
  return partition != nullptr && partition->leader_epoch.value() == report.leader_epoch;
}

int32_t CountFinished(const MetadataImage& image, const TopicReports& reports, bool offsets) {
  return static_cast<int32_t>(std::ranges::count_if(reports, [&](const auto& entry) {
    return entry.second.offsets == offsets && entry.second.done && IsFromCurrentLeader(image, entry.second);
  }));
}

std::string AllPartitions(int32_t count) { return count == 1 ? "0" : fmt::format("0-{}", count - 1); }

// Returns true if the leader of `partition` may leave out unreadable offsets now. That requires that it is
// the first leader of the restored topic, or that all replicas are in sync. Otherwise a replica that is not
// in sync may have received those records from an earlier leader. The leader epochs would be equal, so that
// replica would keep the records, and would miss the abort markers that replace them.
bool MayOmit(const metadata::PartitionRegistration& partition, const backup::TopicRestore& origin) {
  return partition.leader_epoch.value() == origin.first_leader_epoch ||
         partition.isr.size() == partition.replicas.size();
}

bool Overlaps(const backup::Omission& a, const backup::Omission& b) {
  return a.partition == b.partition && a.first_offset < b.end_offset && b.first_offset < a.end_offset;
}

std::string DescribeSilentBroker(NodeId broker, const std::string& topic) {
  return fmt::format(
      "The topic {} has not been replaced, because broker {} does not respond and could report to consumers "
      "that they have no offsets. Start or unregister that broker, or restore the topic without the offsets "
      "of its groups.",
      topic, broker.value());
}

controller::VersionedRecord OriginChange(const std::string& topic, const backup::TopicRestore& origin) {
  return ConfigChange({ConfigResourceType::kTopic, topic}, kafka::kRestoreSourceProperty,
                      backup::Encode(origin));
}

}  // namespace

Status CheckTopicRestore(const MetadataImage& image, const backup::Request& request) {
  if (kafka::IsInternalTopic(request.topic) || kafka::IsInternalTopic(request.target_topic))
    return InvalidArgumentError(
        "An internal topic cannot be restored. Restore a topic with its groups' offsets instead.");
  DOHLE_RETURN_IF_ERROR(CheckRestoredName(image, request.target_topic, request.replacement_id != 0));
  if (request.bucket) {
    for (const auto& [id, broker] : image.cluster.brokers) {
      if (kafka::RunsDohle(broker)) continue;
      return FailedPreconditionError(
          "Broker {} cannot read the backup of another cluster. Run a current version of Dohle on it, or "
          "unregister it.",
          id.value());
    }
  } else if (const std::optional<NodeId> broker = controller::BrokerWithoutObjectStorage(image)) {
    return FailedPreconditionError(
        "Broker {} cannot read the backup. Run Dohle with dohle.object.storage.url on it, or unregister it.",
        broker->value());
  }
  return OkStatus();
}

Status CheckReplacement(const MetadataImage& image, const kafka::BrokerSettings& settings,
                        const LoadedPoint& loaded, const backup::Request& request) {
  const metadata::TopicImage* existing = image.topics.Find(request.target_topic);
  if (existing == nullptr || request.replacement_id == 0) return OkStatus();
  if (!settings.delete_topic_enable) {
    return FailedPreconditionError(
        "The topic {} cannot be replaced, because delete.topic.enable is false. Choose another name.",
        request.target_topic);
  }
  // Refuse to replace a topic with its own latest backup. Such a request usually means that the topic was
  // deleted and a client has created it again, and that the user wants the deleted topic back.
  if (request.point < 0 && request.time_ms < 0 &&
      loaded.metadata.topics.at(request.topic).id == existing->id) {
    return FailedPreconditionError(
        "The latest point has the existing topic {} itself, so replacing it would only lose its newest "
        "records. Choose a time before the topic was deleted or damaged.",
        request.target_topic);
  }
  for (const auto& [id, broker] : image.cluster.brokers) {
    if (request.group_offsets && broker.fenced)
      return FailedPreconditionError("{}", DescribeSilentBroker(id, request.target_topic));
  }
  return OkStatus();
}

Status AwaitCoordinators(const DecisionContext& context, const controller::BrokerSessions& sessions,
                         const backup::Request& request, RecordList* records) {
  const std::string& topic = request.target_topic;
  if (!request.group_offsets) return OkStatus();
  if (context.image.topics.Find(topic) == nullptr) {
    const std::optional<NodeId> unaware = sessions.BrokerBeforeDeletion(context.image, topic);
    if (!unaware) return OkStatus();
    const bool fenced = context.image.cluster.Broker(*unaware)->fenced;
    return MakeStatus(
        fenced ? StatusCode::kFailedPrecondition : StatusCode::kUnavailable,
        "The topic {} has not been restored, because broker {} does not respond. It may still know a "
        "deleted topic of that name, and could report to consumers that they have no offsets. Start or "
        "unregister that broker, or restore the topic without the offsets of its groups.",
        topic, unaware->value());
  }
  Offset announced(NumberSetting(context.image.configs.Topic(topic), kafka::kRestorePendingProperty, -1));
  if (announced < Offset(0)) {
    announced = context.next_offset + std::ssize(*records);
    records->push_back(ConfigChange({ConfigResourceType::kTopic, topic}, kafka::kRestorePendingProperty,
                                    std::to_string(announced.value())));
  }
  const std::optional<NodeId> behind = sessions.BrokerBefore(context.image, announced);
  return behind ? UnavailableError("{}", DescribeSilentBroker(*behind, topic)) : OkStatus();
}

RecordList WithdrawReplacement(const MetadataImage& image, const std::string& topic) {
  RecordList records;
  if (image.configs.Topic(topic).contains(kafka::kRestorePendingProperty))
    records.push_back(
        ConfigChange({ConfigResourceType::kTopic, topic}, kafka::kRestorePendingProperty, std::nullopt));
  return records;
}

bool StemsFrom(const backup::TopicRestore& origin, const backup::Request& request) {
  if (request.replacement_id != 0 && request.replacement_id != origin.replacement_id) return false;
  return !origin.with_cluster && origin.bucket == request.bucket && origin.source_topic == request.topic &&
         origin.group_offsets == request.group_offsets && (request.allow_partial || !origin.partial()) &&
         (request.point >= 0 ? origin.point == request.point : origin.requested_time_ms == request.time_ms);
}

Status AppendRestoredTopic(const DecisionContext& context, const LoadedPoint& loaded, const std::string& name,
                           backup::TopicRestore origin, RecordList* records) {
  DOHLE_RETURN_IF_ERROR(CheckRestoredName(context.image, name, origin.replacement_id != 0));
  const auto& topics = loaded.metadata.topics;
  DOHLE_CHECK(topics.contains(origin.source_topic));
  const ArchivedTopic& source = topics.at(origin.source_topic);
  origin.point = loaded.point().sequence;
  origin.time_ms = loaded.point().time_ms;
  origin.archive_id = loaded.archive_id;
  origin.source_topic_id = source.id;
  origin.stale_partitions = StaleRanges(loaded.stale, source.id);
  if (const auto offsets = topics.find(kafka::kConsumerOffsetsTopic);
      origin.group_offsets && offsets != topics.end()) {
    origin.offsets_topic_id = offsets->second.id;
    origin.stale_offsets_partitions = StaleRanges(loaded.stale, offsets->second.id);
    if (const auto shares = topics.find(kafka::kShareGroupStateTopic); shares != topics.end())
      origin.share_state_topic_id = shares->second.id;
    // In two cases, the offsets of any group may be out of date, so all partitions of __consumer_offsets are
    // reported as stale. If the topic was itself being restored at the restore point, its offsets may not
    // have been imported yet. If a partition of __share_group_state is stale, it can hold the state of any
    // share group.
    if (std::ranges::count(loaded.stale, StalePartition{{source.id}, StaleCause::kRestoring}) > 0 ||
        !StaleRanges(loaded.stale, origin.share_state_topic_id).empty()) {
      origin.stale_offsets_partitions = AllPartitions(offsets->second.partitions);
    }
  }
  // The replication factor is limited to the number of registered brokers. Fenced brokers count too, so that
  // a broker that is just restarting does not lower the replication factor permanently.
  const auto replicas = static_cast<int16_t>(
      std::clamp<int64_t>(std::ssize(context.image.cluster.brokers), 1, source.replication_factor));
  if (replicas < source.replication_factor) origin.lowered_replication_factor = replicas;

  const bool internal = kafka::IsInternalTopic(name);
  const bool cannot_adopt = origin.adopts_chunks && loaded.lost_chunks.contains(source.id);
  if (cannot_adopt) origin.adopts_chunks = false;
  const TopicId id =
      origin.with_cluster && !internal && !cannot_adopt ? source.id : context.random.NextUuid();
  const metadata::TopicImage* replaced = context.image.topics.Find(name);
  DOHLE_ASSIGN_OR_RETURN(const LeaderEpoch epoch,
                         RestoredLeaderEpoch(loaded, source.id, replaced, context.wall_ms));
  if (replaced != nullptr) {
    DOHLE_CHECK(origin.replacement_id != 0 && !internal && replaced->id != id);
    records->push_back({kafka::RemoveTopicRecord{.topic_id = replaced->id}, 0});
  }
  origin.first_leader_epoch = epoch.value();
  records->push_back({kafka::TopicRecord{.name = std::string(name), .topic_id = id}, 0});
  for (const auto& [key, value] : RestoredSettings(context, loaded, name, origin))
    records->push_back(ConfigChange({ConfigResourceType::kTopic, name}, key, value));
  const controller::ApiError error = controller::AppendPlacedPartitions(
      context, id, source.partitions, replicas, internal ? LeaderEpoch(0) : epoch, records);
  if (error.ok()) return OkStatus();
  return UnavailableError("Cannot place the replicas of {} at present: {}", name, error.message.value_or(""));
}

StatusOr<RecordList> BeginTopicRestore(const DecisionContext& context, const LoadedPoint& loaded,
                                       const backup::Request& request) {
  DOHLE_RETURN_IF_ERROR(CheckTopicRestore(context.image, request));
  DOHLE_RETURN_IF_ERROR(CheckReplacement(context.image, context.config, loaded, request));
  RecordList records;
  backup::TopicRestore origin;
  const std::string offsets(kafka::kConsumerOffsetsTopic);
  if (request.group_offsets && loaded.metadata.topics.contains(offsets) &&
      !context.image.topics.ids.Contains(offsets)) {
    origin.source_topic = offsets;
    DOHLE_RETURN_IF_ERROR(AppendRestoredTopic(context, loaded, offsets, origin, &records));
  }
  origin.source_topic = request.topic;
  origin.group_offsets = request.group_offsets;
  origin.requested_time_ms = request.time_ms;
  origin.allow_partial = request.allow_partial;
  origin.bucket = request.bucket;
  origin.replacement_id = request.replacement_id;
  origin.older_metadata_ms = loaded.older_metadata_ms;
  DOHLE_RETURN_IF_ERROR(AppendRestoredTopic(context, loaded, request.target_topic, origin, &records));
  return records;
}

void AddReport(const MetadataImage& image, const backup::PartitionReport& report, TopicReports* reports) {
  if (IsFromCurrentLeader(image, report)) (*reports)[{report.offsets, report.partition}] = report;
}

std::optional<backup::RestoreProgress> ProgressOf(const MetadataImage& image,
                                                  const metadata::TopicImage& topic,
                                                  const TopicReports& reports) {
  backup::RestoreProgress progress;
  std::optional<backup::TopicRestore> origin = TopicRestoreOf(image, topic.name);
  progress.complete = !origin;
  if (!origin) origin = TopicRestoreOf(image, topic.name, kafka::kRestoreResultProperty);
  if (!origin) return std::nullopt;
  progress.topic = topic.name;
  progress.origin = *std::move(origin);
  progress.complete_partitions = progress.partitions = topic.partition_count();
  if (progress.complete) return progress;
  progress.complete_partitions = CountFinished(image, reports, /*offsets=*/false);
  for (const auto& [key, report] : reports) {
    if (!IsFromCurrentLeader(image, report)) continue;
    if (progress.error.empty()) progress.error = report.error;
    if (report.offsets) continue;
    progress.bytes += std::clamp<int64_t>(report.bytes, 0, INT64_MAX - progress.bytes);
    progress.total_bytes += std::clamp<int64_t>(report.total_bytes, 0, INT64_MAX - progress.total_bytes);
  }
  return progress;
}

RecordList RecordOmissions(const MetadataImage& image, const TopicId& id, const TopicReports& reports) {
  RecordList records;
  const metadata::TopicImage* topic = image.topics.Find(id);
  std::optional<backup::TopicRestore> origin;
  if (topic != nullptr) origin = TopicRestoreOf(image, topic->name);
  if (!origin || origin->omissions_overflow) return records;
  const size_t listed = origin->omissions.size();
  for (const auto& [key, report] : reports) {
    if (!report.omission || report.offsets || report.topic_id != id || !IsFromCurrentLeader(image, report))
      continue;
    DOHLE_CHECK(topic->Partition(PartitionIndex(report.partition)) != nullptr);
    const backup::Omission& omission = *report.omission;
    const auto overlaps = [&omission](const backup::Omission& other) { return Overlaps(omission, other); };
    if (omission.partition != report.partition || std::ranges::any_of(origin->omissions, overlaps) ||
        !MayOmit(*topic->Partition(PartitionIndex(report.partition)), *origin))
      continue;
    origin->omissions.push_back(omission);
    origin->omissions_overflow = backup::Encode(*origin).size() > kMaxOriginBytes;
    if (!origin->omissions_overflow) continue;
    origin->omissions.pop_back();
    break;
  }
  // The list of omitted ranges only grows, because a leader may already have left a listed range out of its
  // log.
  DOHLE_CHECK(origin->omissions.size() >= listed);
  std::ranges::sort(origin->omissions);
  if (origin->omissions.size() > listed || origin->omissions_overflow)
    records.push_back(OriginChange(topic->name, *origin));
  return records;
}

RecordList AllowPartialResult(const MetadataImage& image, const std::string& topic) {
  RecordList records;
  std::optional<backup::TopicRestore> origin = TopicRestoreOf(image, topic);
  if (origin && !std::exchange(origin->allow_partial, true)) records.push_back(OriginChange(topic, *origin));
  return records;
}

bool IsReadyToComplete(const MetadataImage& image, const TopicId& id, const TopicReports& reports) {
  const metadata::TopicImage* topic = image.topics.Find(id);
  if (topic == nullptr || CountFinished(image, reports, /*offsets=*/false) < topic->partition_count())
    return false;
  const std::optional<backup::TopicRestore> origin = TopicRestoreOf(image, topic->name);
  if (!origin || !origin->imports_offsets()) return origin.has_value();
  const metadata::TopicImage* offsets = image.topics.Find(kafka::kConsumerOffsetsTopic);
  return offsets != nullptr && CountFinished(image, reports, /*offsets=*/true) == offsets->partition_count();
}

RecordList CompleteTopicRestore(const DecisionContext& context, const TopicId& id,
                                const TopicReports& reports, const BrokerRetention& retention) {
  RecordList records;
  if (!IsReadyToComplete(context.image, id, reports)) return records;
  const metadata::TopicImage& topic = *context.image.topics.Find(id);
  const metadata::ConfigResource resource{ConfigResourceType::kTopic, topic.name};
  const int64_t hold_ms = std::clamp(controller::RetentionMsOf(context, topic.name), kMinRetentionHoldMs,
                                     INT64_MAX - context.wall_ms);
  const int64_t chosen_ms =
      NumberSetting(context.image.configs.Topic(topic.name), kafka::kRetentionHoldProperty, 0);
  records.push_back(ConfigChange(resource, kafka::kRetentionHoldProperty,
                                 std::to_string(std::max(chosen_ms, context.wall_ms + hold_ms))));
  backup::TopicRestore origin = *TopicRestoreOf(context.image, topic.name);
  for (const auto& [name, value] : context.image.configs.Topic(topic.name)) {
    if (std::ranges::count(origin.inherited_settings, name) > 0 &&
        IsDefaultOfAllReplicas(topic, retention, name, value))
      records.push_back(ConfigChange(resource, name, std::nullopt));
  }
  origin.inherited_settings.clear();
  const auto is_damaged = [](const auto& entry) { return entry.second.offsets_damaged; };
  if (origin.imports_offsets() && std::ranges::any_of(reports, is_damaged)) {
    origin.stale_offsets_partitions =
        AllPartitions(context.image.topics.Find(kafka::kConsumerOffsetsTopic)->partition_count());
  }
  // Store the result of the restore in the topic's settings. A complete topic of a cluster restore needs
  // none, because the cluster's own record names the restore point.
  if (!origin.with_cluster || origin.partial())
    records.push_back(ConfigChange(resource, kafka::kRestoreResultProperty, backup::Encode(origin)));
  records.push_back(ConfigChange(resource, kafka::kRestoreSourceProperty, std::nullopt));
  const controller::ElectionSettings settings = controller::ElectionSettingsOf(context, topic);
  controller::PartitionChange change;
  change.raise_leader_epoch = true;
  for (const auto& [index, partition] : topic.partitions)
    controller::AppendPartitionChange(context, {topic, index, partition, settings}, change, &records);
  return records;
}

void AppendLossesOfRestore(const MetadataImage& image, const metadata::TopicImage& topic,
                           std::vector<kafka::Loss>* losses) {
  const std::optional<backup::TopicRestore> origin = TopicRestoreOf(image, topic.name);
  DOHLE_CHECK(origin.has_value());
  for (const backup::Omission& omission : origin->omissions) {
    losses->push_back({topic.name, topic.id, omission.partition, kafka::LossCause::kPartialRestore,
                       omission.first_offset, omission.end_offset});
  }
  if (origin->omissions_overflow)
    losses->push_back({topic.name, topic.id, -1, kafka::LossCause::kPartialRestore});
}

}  // namespace dohle::archive
