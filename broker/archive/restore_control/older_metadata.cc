#include "broker/archive/restore_control/older_metadata.h"

#include <algorithm>
#include <utility>

#include "broker/archive/journal/journal_reader.h"
#include "broker/controller/tiered_topics.h"
#include "lib/base/check.h"
#include "lib/kafka/internal_topics.h"

namespace dohle::archive {
namespace {

constexpr int kMaxOlderMetadataAttempts = 100;

}  // namespace

env::Task<StatusOr<OlderMetadata>> ReadOlderMetadata(const History& history, RestorePoint point) {
  const std::vector<PointSummary>& points = history.points();
  int64_t limit = std::min(point.sequence - 1, point.metadata.pack.sequence);
  for (int attempt = 0; attempt < kMaxOlderMetadataAttempts; ++attempt) {
    // Take the newest restore point at or below `limit`. A restore point can only refer to a pack with a
    // lower sequence than its own, so this skips all restore points that share the unreadable metadata.
    const auto after = std::ranges::upper_bound(points, limit, {}, &PointSummary::sequence);
    if (after == points.begin()) break;
    limit = std::prev(after)->sequence - 1;
    const StatusOr<JournalObject> commit = co_await ReadEitherCopy(history.store(), kCommitPrefix, limit + 1);
    if (IsUnreadable(commit.status())) continue;
    if (!commit.ok()) co_return commit.status();
    DOHLE_CO_ASSIGN_OR_RETURN(point, DecodePoint(commit->bytes));
    StatusOr<std::string> bytes = co_await ReadPackRange(history.store(), point.metadata);
    if (bytes.ok()) co_return OlderMetadata{point.time_ms, *std::move(bytes)};
    if (!IsUnreadable(bytes.status())) co_return bytes.status();
    limit = std::min(limit, point.metadata.pack.sequence);
  }
  co_return DataLossError("No earlier point has readable metadata.");
}

void AdaptOlderMetadata(const Catalog& catalog, const std::vector<TopicLife>& lives,
                        ArchivedMetadata& older) {
  DOHLE_CHECK(catalog.point != nullptr);
  const auto known = std::exchange(older.topics, {});
  int16_t replication_factor = 1;
  for (const auto& [name, topic] : known)
    replication_factor = std::max(replication_factor, topic.replication_factor);
  for (const TopicLife& life : lives) {
    if (!life.Contains(catalog.point->sequence)) continue;
    const auto found = known.find(life.name);
    const bool is_new = found == known.end() || found->second.id != life.id;
    // If the older metadata lacks __transaction_state, leave that topic out. The coordinators create it again
    // with the right settings, and no records are restored into it.
    if (is_new && life.name == kafka::kTransactionStateTopic) continue;
    ArchivedTopic topic = is_new ? ArchivedTopic{life.id, 1, replication_factor} : found->second;
    metadata::ConfigMap settings = older.image.configs.Topic(life.name);
    if (is_new) {
      settings = {{"cleanup.policy", life.name == kafka::kConsumerOffsetsTopic ? "compact" : "delete"},
                  {"retention.bytes", "-1"},
                  {"retention.ms", "-1"}};
    }
    if (const Catalog::BackupPartitions* partitions = catalog.backups.Find(life.id)) {
      for (const auto& [index, log] : *partitions) {
        topic.partitions = std::max(topic.partitions, index.value() + 1);
        if (!FindOrEmpty(&catalog, {life.id, index})->chunks.empty())
          settings[std::string(controller::kRemoteStorageProperty)] = "true";
      }
    }
    older.topics[life.name] = topic;
    older.image.configs.by_resource.Set(
        metadata::ConfigsImage::Key(metadata::ConfigResourceType::kTopic, life.name), std::move(settings));
  }
}

}  // namespace dohle::archive
