#include "broker/archive/restore/offset_import.h"

#include "broker/coordinator/offset_fold.h"
#include "lib/env/for_each_bounded.h"
#include "lib/kafka/group_partition.h"
#include "lib/kafka/growth_announcement.h"

namespace dohle::archive {
namespace {

constexpr size_t kMaxConcurrentFolds = 16;
// A commit must fit into one batch, even if each offset has the default maximum of 4 KiB of metadata.
constexpr size_t kMaxOffsetsPerCommit = 100;

env::Task<void> FoldPartition(const DownloadContext& downloads, const PartitionBackup& source,
                              const backup::TopicRestore& restore, ArchivedOffsets& offsets, Status& status) {
  coordinator::OffsetFold fold([&restore](const coordinator::OffsetKey& key) {
    return (restore.with_cluster || key.topic == restore.source_topic) && !kafka::IsGrowthGroup(key.group);
  });
  coordinator::UnreadableRecords unreadable;
  BackupReader reader(downloads, source, Offset(0));
  while (status.ok()) {
    const StatusOr<std::string_view> batches = co_await reader.Next();
    status.Update(batches.status());
    if (!batches.ok() || batches->empty()) break;
    absl::AnyInvocable<Status()> replay = [&] {
      return coordinator::ReplayBatches(*batches, &fold, &unreadable);
    };
    const Status replayed = co_await env::RunBlocking<Status>(downloads.pool, std::move(replay));
    status.Update(replayed);
  }
  if (!status.ok()) co_return;
  unreadable.Log("the backup of __consumer_offsets", source.id.index);
  for (const ProducerId producer : source.Committing()) fold.EndTransaction(producer, /*commit=*/true);
  for (auto& [key, offset] : fold.Take()) offsets[key.topic][key.group][key.partition] = std::move(offset);
}

}  // namespace

env::Task<Status> ReadArchivedOffsets(const DownloadContext& downloads, const Catalog& catalog,
                                      const backup::TopicRestore& restore, ArchivedOffsets& offsets) {
  std::vector<PartitionBackup> sources;
  if (const Catalog::BackupPartitions* partitions = catalog.backups.Find(restore.offsets_topic_id)) {
    for (const auto& [index, log] : *partitions)
      sources.emplace_back(catalog, PartitionId{restore.offsets_topic_id, index});
  }
  Status status;
  const auto fold = [&](size_t i) { return FoldPartition(downloads, sources[i], restore, offsets, status); };
  co_await env::ForEachBounded(sources.size(), kMaxConcurrentFolds, fold);
  co_return status;
}

std::vector<kafka::OffsetCommitRequest> PlanImport(const ArchivedOffsets& offsets, const Catalog& catalog,
                                                   const RestoredTopic& topic, PartitionIndex shard,
                                                   int32_t shards, const ArchiveRules& rules) {
  std::vector<kafka::OffsetCommitRequest> commits;
  const auto groups = offsets.find(topic.origin.source_topic);
  if (groups == offsets.end()) return commits;
  const TopicId source_id = topic.origin.source_topic_id;
  for (const auto& [group, partitions] : groups->second) {
    if (kafka::PartitionForGroup(group, shards) != shard) continue;
    size_t count = 0;
    for (const auto& [index, committed] : partitions) {
      // Another id belongs to a deleted topic with the same name.
      if (!committed.topic_id.is_zero() && committed.topic_id != source_id) continue;
      if (index < 0 || index >= topic.partitions) continue;
      if (count++ % kMaxOffsetsPerCommit == 0) {
        commits.emplace_back().group_id = std::string_view(group);
        commits.back().topics.emplace_back().name = std::string_view(topic.name);
        commits.back().topics.back().topic_id = topic.id;
      }
      const auto log = catalog.FindBackup({source_id, PartitionIndex(index)});
      const int64_t end = log == nullptr ? 0 : log->end_offset.value();
      // The leader epoch stays unknown, because the restored log may end before that epoch.
      auto& partition = commits.back().topics.back().partitions.emplace_back();
      partition.partition_index = index;
      partition.committed_offset =
          rules.restore_clamps_offsets ? std::min(committed.offset, end) : committed.offset;
      partition.committed_metadata = kafka::Text(std::string_view(committed.metadata));
    }
  }
  return commits;
}

}  // namespace dohle::archive
