#include "broker/archive/restore_control/cluster_decisions.h"

#include <algorithm>
#include <utility>

#include "broker/archive/catalog/restore_state.h"
#include "broker/archive/restore_control/topic_decisions.h"
#include "broker/controller/features.h"
#include "broker/controller/tiered_topics.h"
#include "broker/metadata/image_writer.h"
#include "broker/metadata/losses.h"
#include "broker/metadata/object_storage_feature.h"
#include "lib/base/check.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/link_properties.h"
#include "lib/kafka/metadata_frame.h"

namespace dohle::archive {
namespace {

using controller::DecisionContext;
using metadata::MetadataImage;
using metadata::RecordList;

// A batch of restored metadata ends soon after it has reached this size. Brokers' heartbeats wait behind each
// batch, so a large one would delay them.
constexpr size_t kRestoreBatchBytes = 128 << 10;

// Returns the first producer id that the restored cluster assigns. Running producers may still have ids that
// the old cluster assigned after the restore point, or that an earlier restore of the same restore point has
// assigned. The result therefore skips a large range of ids, which grows with the age of the restore point.
ProducerId RestoredProducerId(const LoadedPoint& loaded, int64_t now_ms) {
  constexpr int64_t kSkippedAtOnce = 1'000'000'000;
  constexpr int64_t kSkippedPerMs = 1'000;
  const int64_t age_ms = now_ms - std::clamp<int64_t>(loaded.point().time_ms, 0, now_ms);
  const int64_t next = loaded.metadata.image.next_producer_id.value();
  return ProducerId(next + std::min(kSkippedAtOnce + kSkippedPerMs * age_ms, (INT64_MAX - next) / 2));
}

// Returns the features whose level differs between `archived` and `image`, each with its level in `archived`.
std::map<std::string, int16_t> DifferingFeatures(const MetadataImage& archived, const MetadataImage& image) {
  std::map<std::string, int16_t> levels;
  for (const MetadataImage* either : {&archived, &image}) {
    for (const auto& [name, level] : either->features.finalized) {
      if (archived.features.Level(name) != image.features.Level(name))
        levels[name] = archived.features.Level(name);
    }
  }
  return levels;
}

}  // namespace

Status CheckRestoreBrokers(const MetadataImage& image, const kafka::BrokerSettings& settings,
                           const ArchivedMetadata& archived) {
  int32_t running = 0;
  for (const auto& [id, broker] : image.cluster.brokers) {
    const bool lacks_storage = !settings.dohle_object_storage_url.empty() &&
                               !broker.features.contains(metadata::kObjectStorageFeature);
    if (lacks_storage || !broker.features.contains(metadata::kRestoreSourceFeature)) {
      return FailedPreconditionError("Broker {} cannot take part in the restore. Restart it with {}.",
                                     id.value(),
                                     lacks_storage ? "dohle.object.storage.url" : "dohle.restore.url");
    }
    if (broker.active()) ++running;
  }
  int32_t wanted = 1;
  for (const auto& [name, topic] : archived.topics)
    wanted = std::max<int32_t>(wanted, topic.replication_factor);
  if (settings.dohle_restore_brokers > 0) wanted = settings.dohle_restore_brokers;
  if (running >= wanted) return OkStatus();
  return UnavailableError(
      "Only {} of {} brokers are running. Start the others, or set dohle.restore.brokers.", running, wanted);
}

RestoreBatches::RestoreBatches(const LoadedPoint& loaded, bool same_archive)
    : loaded_(loaded), same_archive_(same_archive), next_topic_(loaded.metadata.topics.begin()) {}

RecordList RestoreBatches::Begin(const DecisionContext& context) {
  DOHLE_CHECK(framed_.empty());
  const MetadataImage& archived = loaded_.metadata.image;
  MetadataImage rest = archived;
  rest.features = {};
  for (const auto& [key, settings] : archived.configs.by_resource) {
    if (metadata::ConfigsImage::Resource(key).type == metadata::ConfigResourceType::kTopic)
      rest.configs.by_resource.Erase(key);
  }
  // If the new cluster already has a record, such as a SCRAM credential, do not overwrite it with the
  // archived one. The nodes may be authenticating each other with the credentials with which they were
  // formatted.
  for (const auto& [identity, record] : context.image.others) rest.others.Erase(identity);
  rest.next_producer_id = RestoredProducerId(loaded_, context.wall_ms);
  rest.producer_ids_allocated = rest.next_producer_id > context.image.next_producer_id;
  metadata::WriteImage(rest, [this](std::string framed) { framed_.push_back(std::move(framed)); });

  controller::QuorumNodes quorum;
  for (const auto& [id, registration] : context.image.cluster.controllers) quorum.observers.push_back(id);
  RecordList records;
  for (const auto& [name, level] : DifferingFeatures(archived, context.image)) {
    // The metadata version is not restored, because the new metadata log has already been written in its own
    // version.
    if (name == metadata::kMetadataVersion) continue;
    kafka::UpdateFeaturesRequest request;
    auto& update = request.feature_updates.emplace_back();
    update.feature = name;
    update.max_version_level = level;
    update.allow_downgrade = level < context.image.features.Level(name);
    // DescribeDifferences() reports a level that is refused.
    controller::AppendAll(controller::UpdateFeatures(context, request, /*version=*/0, quorum).records,
                          &records);
  }
  return records;
}

StatusOr<RecordList> RestoreBatches::Next(const DecisionContext& context) {
  RecordList records;
  if (!std::exchange(begun_, true)) records = Begin(context);
  size_t bytes = 0;
  while (next_record_ < framed_.size() && bytes < kRestoreBatchBytes) {
    const std::string_view framed = framed_[next_record_++];
    DOHLE_ASSIGN_OR_RETURN(kafka::MetadataRecord record, kafka::DecodeMetadataRecord(framed));
    kafka::Reader reader(framed);
    records.push_back({std::move(record), kafka::ReadMetadataFrame(reader).version});
    bytes += framed.size();
  }
  if (!records.empty()) return records;  // The topics depend on the restored defaults.
  DOHLE_CHECK(next_record_ == framed_.size());
  for (; next_topic_ != loaded_.metadata.topics.end() && bytes < kRestoreBatchBytes; ++next_topic_) {
    const auto& [name, topic] = *next_topic_;
    if (context.image.topics.ids.Contains(name)) continue;
    backup::TopicRestore origin;
    origin.source_topic = name;
    origin.group_offsets = origin.with_cluster = true;
    origin.allow_partial = context.config.dohle_restore_allow_partial;
    origin.adopts_chunks = same_archive_ && controller::IsTiered(loaded_.metadata.image, name);
    size_t added = records.size();
    DOHLE_RETURN_IF_ERROR(AppendRestoredTopic(context, loaded_, name, origin, &records));
    for (; added < records.size(); ++added)
      bytes += kafka::EncodedSize(records[added].record, records[added].version);
  }
  return records;
}

std::vector<std::string> DescribeDifferences(const LoadedPoint& loaded, const MetadataImage& restored) {
  const ArchivedMetadata& archived = loaded.metadata;
  int lowered = 0;
  int untiered = 0;
  int mirrors = 0;
  for (const auto& [name, topic] : archived.topics) {
    const auto* first = restored.topics.Partition(name, PartitionIndex(0));
    if (first != nullptr && std::ssize(first->replicas) < topic.replication_factor) ++lowered;
    if (controller::IsTiered(archived.image, name) && !controller::IsTiered(restored, name)) ++untiered;
    if (archived.image.configs.Topic(name).contains(kafka::kLinkSourceProperty)) ++mirrors;
  }
  std::vector<std::string> notes;
  if (loaded.older_metadata_ms >= 0) notes.push_back(backup::DescribeOlderMetadata(loaded.older_metadata_ms));
  if (!loaded.stale.empty())
    notes.push_back(
        fmt::format("The point is partial, so {} partition(s) may lack records.", loaded.stale.size()));
  if (archived.secrets_omitted)
    notes.push_back(
        "The backup had no encryption key, so it lacks SCRAM credentials, delegation tokens and sensitive "
        "settings.");
  if (lowered > 0) {
    notes.push_back(
        fmt::format("The replication factor of {} topic(s) was lowered to the number of brokers, and so was "
                    "a higher min.insync.replicas.",
                    lowered));
  }
  if (untiered > 0)
    notes.push_back(
        fmt::format("This cluster has no object storage, so {} tiered topic(s) are now local.", untiered));
  if (mirrors > 0) {
    notes.push_back(
        fmt::format("{} mirror(s) are now writable topics. As after a failover, a transaction can be "
                    "committed in one of their "
                    "partitions and missing in another.",
                    mirrors));
  }
  for (const auto& [name, level] : DifferingFeatures(archived.image, restored))
    notes.push_back(fmt::format("The feature {} has the level {} instead of {}.", name,
                                restored.features.Level(name), level));
  return notes;
}

RestoreDemands DemandsOfRestores(const kafka::BrokerSettings& settings, const MetadataImage& image) {
  RestoreDemands demands;
  if (const std::optional<int64_t> point = OldestPointInUse(image)) demands.held_points.push_back(*point);
  // While a loss of backed-up records is not acknowledged, no restore point may expire. Only the restore
  // points from before the loss still have those records.
  for (const kafka::Loss& loss : metadata::LossesIn(image)) {
    if (loss.cause == kafka::LossCause::kBackupTruncated && !loss.acknowledged()) demands.held_points = {0};
  }
  const std::optional<backup::ClusterRestore> restore = ClusterRestoreOf(image);
  if (!restore) return demands;
  demands.metadata_incomplete = restore->phase < RestorePhase::kTakingOver;
  if (restore->same_archive && restore->phase == RestorePhase::kTakingOver)
    demands.reset = {restore->archive_id, restore->point, RequestedRestoreTime(settings),
                     settings.dohle_restore_take_over_from};
  return demands;
}

}  // namespace dohle::archive
