#include "broker/archive/catalog/archived_metadata.h"

#include <algorithm>
#include <set>
#include <vector>

#include "broker/metadata/delta.h"
#include "broker/metadata/image_writer.h"
#include "broker/metadata/topic_name.h"
#include "lib/base/check.h"
#include "lib/kafka/metadata_frame.h"
#include "lib/kafka/restore_properties.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::archive {
namespace {

using metadata::ConfigResourceType;

// The encoded metadata consists of this version, a flag that indicates whether secrets are omitted, the list
// of topics, and a list of framed metadata records.
constexpr int16_t kArchivedMetadataVersion = 1;
constexpr int32_t kMaxArchivedPartitions = 1'000'000;

bool IsArchivedSetting(const metadata::ConfigResource& resource, std::string_view name, bool with_secrets) {
  if (resource.type == ConfigResourceType::kTopic)
    return name != kafka::kRestoreSourceProperty && !name.ends_with(".replication.throttled.replicas");
  if (resource.type != ConfigResourceType::kBroker) return true;
  if (!resource.name.empty()) return false;
  const kafka::ConfigKey* key = kafka::FindBrokerKey(name);
  if (key == nullptr || key->sensitive()) return with_secrets;
  return !key->Has(kafka::ConfigKey::kStoredOnly);
}

bool IsArchivedRecord(std::string_view framed, bool with_secrets) {
  kafka::Reader reader(framed);
  switch (kafka::ReadMetadataFrame(reader).type) {
    case kafka::FeatureLevelRecord::kMetadataRecordType:
    case kafka::ConfigRecord::kMetadataRecordType:
    case kafka::ClientQuotaRecord::kMetadataRecordType:
    case kafka::ProducerIdsRecord::kMetadataRecordType:
    case kafka::AccessControlEntryRecord::kMetadataRecordType:
      return true;
    case kafka::UserScramCredentialRecord::kMetadataRecordType:
    case kafka::DelegationTokenRecord::kMetadataRecordType:
      return with_secrets;
    default:
      return false;
  }
}

// Returns the highest replication factor of the topic's partitions. A partition that is being reassigned
// counts with its target replicas, so that a restore does not recreate the replicas that were being removed.
int16_t TargetReplicationFactor(const metadata::TopicImage& topic) {
  int64_t factor = 1;
  for (const auto& [index, partition] : topic.partitions)
    factor =
        std::max<int64_t>(factor, std::ssize(partition.replicas) - std::ssize(partition.removing_replicas));
  return static_cast<int16_t>(factor);
}

std::vector<std::string> ArchivedRecords(const metadata::MetadataImage& image, bool with_secrets) {
  metadata::MetadataImage kept = image;
  kept.cluster = {};
  kept.topics = {};
  kept.configs = {};
  for (const auto& [key, all] : image.configs.by_resource) {
    const metadata::ConfigResource resource = metadata::ConfigsImage::Resource(key);
    metadata::ConfigMap settings = all;
    std::erase_if(settings,
                  [&](const auto& entry) { return !IsArchivedSetting(resource, entry.first, with_secrets); });
    if (!settings.empty()) kept.configs.by_resource.Set(key, std::move(settings));
  }
  std::vector<std::string> records;
  metadata::WriteImage(kept, [&](std::string framed) {
    if (IsArchivedRecord(framed, with_secrets)) records.push_back(std::move(framed));
  });
  // Sort the records, so that equal metadata yields equal bytes. Their order in an image depends on its
  // history.
  std::ranges::sort(records);
  return records;
}

}  // namespace

std::string EncodeArchivedMetadata(const metadata::MetadataImage& image, bool with_secrets) {
  std::map<std::string_view, const metadata::TopicImage*> topics;
  for (const auto& [id, topic] : image.topics.by_id) {
    if (topic.partition_count() > 0) topics[topic.name] = &topic;
  }
  kafka::Writer writer;
  writer.Int16(kArchivedMetadataVersion);
  writer.Bool(!with_secrets);
  writer.Int32(static_cast<int32_t>(topics.size()));
  for (const auto& [name, topic] : topics) {
    writer.Bytes(topic->name, true);
    writer.WriteUuid(topic->id);
    writer.Int32(topic->partition_count());
    writer.Int16(TargetReplicationFactor(*topic));
  }
  const std::vector<std::string> records = ArchivedRecords(image, with_secrets);
  writer.Int32(static_cast<int32_t>(records.size()));
  for (const std::string& record : records) writer.Bytes(record, true);
  return writer.Finish().bytes;
}

StatusOr<ArchivedMetadata> DecodeArchivedMetadata(std::string_view bytes) {
  const Status malformed = DataLossError(
      "The metadata of the restore point is malformed, or a newer version of Dohle has written it.");
  kafka::Reader reader(bytes);
  if (reader.Int16() != kArchivedMetadataVersion) return malformed;
  ArchivedMetadata archived;
  archived.secrets_omitted = reader.Bool();
  std::set<TopicId> ids;
  for (int32_t left = reader.Int32(); left > 0; --left) {
    const std::string name(reader.Bytes(true).view());
    const ArchivedTopic topic{reader.ReadUuid(), reader.Int32(), reader.Int16()};
    if (!reader.ok() || metadata::TopicNameProblem(name) || topic.partitions < 1 ||
        topic.partitions > kMaxArchivedPartitions || topic.replication_factor < 1 || topic.id.is_zero() ||
        !ids.insert(topic.id).second || !archived.topics.emplace(name, topic).second)
      return malformed;
  }
  metadata::MetadataDelta delta(std::make_shared<const metadata::MetadataImage>());
  for (int32_t left = reader.Int32(); left > 0; --left) {
    const kafka::Text record = reader.Bytes(true);
    if (!reader.ok() || !IsArchivedRecord(record.view(), /*with_secrets=*/true) ||
        !delta.Replay(record.view()).ok())
      return malformed;
  }
  if (!reader.ok() || !reader.empty()) return malformed;
  DOHLE_CHECK(ids.size() == archived.topics.size());
  archived.image = delta.image();
  return archived;
}

bool ArchivedMetadataMayDiffer(const metadata::MetadataImage& before, const metadata::MetadataImage& after) {
  return !before.topics.by_id.IsCopyOf(after.topics.by_id) ||
         !before.configs.by_resource.IsCopyOf(after.configs.by_resource) ||
         !before.acls.by_id().IsCopyOf(after.acls.by_id()) || !before.others.IsCopyOf(after.others) ||
         before.next_producer_id != after.next_producer_id ||
         before.features.finalized != after.features.finalized;
}

}  // namespace dohle::archive
