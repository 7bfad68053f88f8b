#include "broker/archive/restore/offset_import.h"

#include <set>

#include "broker/coordinator/offset_fold.h"
#include "broker/coordinator/share_state/share_state_records.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/base/rule.h"
#include "lib/env/for_each_bounded.h"
#include "lib/kafka/group_partition.h"
#include "lib/kafka/growth_announcement.h"
#include "lib/kafka/record_batch.h"

namespace dohle::archive {
namespace {

constexpr size_t kMaxConcurrentFolds = 16;
// The offsets of a group are imported in requests of at most this many partitions. A request must fit into
// one record batch, even if each offset has the default maximum of 4 KiB of metadata.
constexpr size_t kMaxOffsetsPerCommit = 100;

// Replays the records of one partition of __share_group_state, and computes the final state of each
// share-partition.
class ShareStateFold : public coordinator::ReplayTarget {
 public:
  explicit ShareStateFold(const backup::TopicRestore& restore) : restore_(restore) {}

  Status Replay(Offset, ProducerId, std::string_view key, std::optional<std::string_view> value) override {
    DOHLE_ASSIGN_OR_RETURN(share::SharePartitionKey decoded, coordinator::DecodeShareKey(key));
    if (!restore_.with_cluster && decoded.topic_id != restore_.source_topic_id) return OkStatus();
    DOHLE_ASSIGN_OR_RETURN(coordinator::ShareStateRecord record, coordinator::DecodeShareValue(key, value));
    record.state.batches.clear();
    std::optional<coordinator::StoredShareState>& state = states[std::move(decoded)];
    state = ApplyShareRecord(std::move(state), record);
    return OkStatus();
  }
  void EndTransaction(ProducerId, bool) override {}
  // Is called when a part of the log is unreadable. The lost records may have deleted or reset any group, so
  // all start offsets are reset to 0, which makes sure that no group skips records. If a later record has a
  // start offset, it replaces that value.
  void OnGap() {
    for (auto& [key, stored] : states) {
      if (stored) stored->snapshot.state.start_offset = Offset(0);
    }
  }

  std::map<share::SharePartitionKey, std::optional<coordinator::StoredShareState>> states;

 private:
  const backup::TopicRestore& restore_;
};

class CommitFold : public coordinator::OffsetFold {
 public:
  using OffsetFold::OffsetFold;

  Status Replay(Offset offset, ProducerId producer, std::string_view key,
                std::optional<std::string_view> value) override {
    if (producer != kNoProducerId) open_.insert(producer);
    return OffsetFold::Replay(offset, producer, key, value);
  }
  void EndTransaction(ProducerId producer, bool commit) override {
    open_.erase(producer);
    OffsetFold::EndTransaction(producer, commit);
  }
  // Is called when a part of the log is unreadable, and aborts all open transactions. The lost records may
  // include their abort markers, and a later marker of the same producer must not commit those offsets.
  void OnGap() {
    while (!open_.empty()) EndTransaction(*open_.begin(), /*commit=*/false);
  }

 private:
  std::set<ProducerId> open_;
};

// The replay of one partition. It stops as soon as `status` has an error, which can also come from another partition.
struct BackupReplay {
  // Calls `on_gap` and sets `damaged` wherever it skips unreadable offsets.
  env::Task<void> Run(bool allow_partial, std::function<void()> on_gap, bool& damaged) {
    while (status.ok()) {
      const Status replayed = co_await ReplayUntil(source.log->end_offset);
      const std::optional<UnreadableOffsets> gap = UnreadableOffsetsOf(replayed);
      if (!gap || !allow_partial) {
        status.Update(replayed);
        break;
      }
      const StatusOr<Offset> end =
          co_await FindEndOfDamage(downloads, source, gap->begin, source.log->end_offset);
      status.Update(end.status());
      const Status before = co_await ReplayUntil(gap->begin);
      status.Update(before);
      if (!status.ok()) break;
      log::Warning("restore", "Skipping the unreadable offsets {} to {} of partition {} in {}.",
                   gap->begin.value(), end->value() - 1, source.id.index.value(), name);
      DOHLE_CHECK(*end > gap->begin);
      on_gap();
      damaged = true;
      next = *end;
    }
    if (status.ok()) unreadable.Log(name, source.id.index);
  }

  env::Task<Status> ReplayUntil(Offset until) {
    BackupReader reader(downloads, source, next, until);
    while (status.ok()) {
      DOHLE_CO_ASSIGN_OR_RETURN(const std::string_view batches, co_await reader.Next());
      if (batches.empty()) break;
      absl::AnyInvocable<Status()> replay = [this, batches] {
        kafka::BatchCursor cursor(batches);
        while (const auto batch = cursor.Next()) next = batch->next_offset();
        return coordinator::ReplayBatches(batches, &target, &unreadable);
      };
      DOHLE_CO_RETURN_IF_ERROR(co_await env::RunBlocking<Status>(downloads.pool, std::move(replay)));
    }
    co_return OkStatus();
  }

  const DownloadContext& downloads;
  const PartitionBackup& source;
  const std::string_view name;
  coordinator::ReplayTarget& target;
  Status& status;

  Offset next{0};
  coordinator::UnreadableRecords unreadable;
};

env::Task<void> FoldCommits(const DownloadContext& downloads, const PartitionBackup& source,
                            const backup::TopicRestore& restore, ArchivedOffsets& offsets, Status& status) {
  CommitFold fold([&restore](const coordinator::OffsetKey& key) {
    return (restore.with_cluster || key.topic == restore.source_topic) && !kafka::IsGrowthGroup(key.group);
  });
  BackupReplay replay{downloads, source, "the backup of __consumer_offsets", fold, status};
  const std::function<void()> on_gap = [&fold] { fold.OnGap(); };
  co_await replay.Run(restore.allow_partial, on_gap, offsets.damaged);
  if (!status.ok()) co_return;
  for (const ProducerId producer : source.Committing()) fold.EndTransaction(producer, /*commit=*/true);
  for (auto& [key, offset] : fold.Take())
    offsets.committed[key.topic][key.group][key.partition] = std::move(offset);
}

env::Task<void> FoldShareStates(const DownloadContext& downloads, const PartitionBackup& source,
                                const backup::TopicRestore& restore, ArchivedOffsets& offsets,
                                Status& status) {
  ShareStateFold fold(restore);
  BackupReplay replay{downloads, source, "the backup of __share_group_state", fold, status};
  const std::function<void()> on_gap = [&fold] { fold.OnGap(); };
  co_await replay.Run(restore.allow_partial, on_gap, offsets.damaged);
  if (!status.ok()) co_return;
  // If the restore point does not fully cover this partition, its backup may lack the newest records, which
  // is handled like a gap at the end. With the cause kObjectUnusable, the backup does reach the end.
  const auto stale = std::ranges::find(source.point->stale, source.id, &StalePartition::partition);
  if (stale != source.point->stale.end() && stale->cause != StaleCause::kObjectUnusable) fold.OnGap();
  for (const auto& [key, stored] : fold.states) {
    if (stored)
      offsets.shared[key.topic_id][key.group_id][key.partition.value()] = stored->snapshot.state.start_offset;
  }
}

int64_t RestoredEnd(const Catalog& catalog, const RestoredTopic& topic, int32_t partition) {
  const auto log = catalog.FindBackup({topic.origin.source_topic_id, PartitionIndex(partition)});
  return log == nullptr ? 0 : log->end_offset.value();
}

}  // namespace

env::Task<Status> ReadArchivedOffsets(const DownloadContext& downloads, const Catalog& catalog,
                                      const backup::TopicRestore& restore, ArchivedOffsets& offsets) {
  std::vector<PartitionBackup> sources;
  for (const TopicId& topic : {restore.offsets_topic_id, restore.share_state_topic_id}) {
    const Catalog::BackupPartitions* partitions = catalog.backups.Find(topic);
    if (partitions == nullptr) continue;
    for (const auto& [index, log] : *partitions) sources.emplace_back(catalog, PartitionId{topic, index});
  }
  Status status;
  const auto fold = [&](size_t i) {
    const auto fold_one = sources[i].id.topic_id == restore.offsets_topic_id ? FoldCommits : FoldShareStates;
    return fold_one(downloads, sources[i], restore, offsets, status);
  };
  co_await env::ForEachBounded(sources.size(), kMaxConcurrentFolds, fold);
  co_return status;
}

std::vector<kafka::OffsetCommitRequest> PlanImport(const ArchivedOffsets& offsets, const Catalog& catalog,
                                                   const RestoredTopic& topic, PartitionIndex shard,
                                                   int32_t shards) {
  DOHLE_CHECK(shard.value() >= 0 && shard.value() < shards);
  std::vector<kafka::OffsetCommitRequest> commits;
  const auto groups = offsets.committed.find(topic.origin.source_topic);
  if (groups == offsets.committed.end()) return commits;
  const TopicId source_id = topic.origin.source_topic_id;
  for (const auto& [group, partitions] : groups->second) {
    if (kafka::PartitionForGroup(group, shards) != shard) continue;
    size_t count = 0;
    for (const auto& [index, committed] : partitions) {
      // Skip an offset that was committed for another topic id. It belongs to a deleted topic with the same
      // name.
      if (!committed.topic_id.is_zero() && committed.topic_id != source_id) continue;
      if (index < 0 || index >= topic.partitions) continue;
      if (count++ % kMaxOffsetsPerCommit == 0) {
        commits.emplace_back().group_id = std::string_view(group);
        commits.back().topics.emplace_back().name = std::string_view(topic.name);
        commits.back().topics.back().topic_id = topic.id;
      }
      const int64_t end = RestoredEnd(catalog, topic, index);
      // The committed leader epoch is not imported, because the restored log may end before that epoch.
      auto& partition = commits.back().topics.back().partitions.emplace_back();
      partition.partition_index = index;
      partition.committed_offset =
          DOHLE_RULE(restore_clamps_offsets) ? std::min(committed.offset, end) : committed.offset;
      partition.committed_metadata = kafka::Text(std::string_view(committed.metadata));
    }
  }
  return commits;
}

std::vector<kafka::AlterShareGroupOffsetsRequest> PlanShareImport(const ArchivedOffsets& offsets,
                                                                  const Catalog& catalog,
                                                                  const RestoredTopic& topic,
                                                                  PartitionIndex shard, int32_t shards) {
  std::vector<kafka::AlterShareGroupOffsetsRequest> requests;
  const auto groups = offsets.shared.find(topic.origin.source_topic_id);
  if (groups == offsets.shared.end()) return requests;
  for (const auto& [group, partitions] : groups->second) {
    if (kafka::PartitionForGroup(group, shards) != shard) continue;
    requests.emplace_back().group_id = std::string_view(group);
    auto& requested = requests.back().topics.emplace_back();
    requested.topic_name = std::string_view(topic.name);
    for (int32_t index = 0; index < topic.partitions; ++index) {
      // Start at offset 0 if the group has no state for a partition. Either the partition was added after the
      // group last used the topic, or its state is missing from a partial restore point.
      const auto found = partitions.find(index);
      const int64_t start_offset = found == partitions.end() ? 0 : found->second.value();
      requested.partitions.push_back({index, std::min(start_offset, RestoredEnd(catalog, topic, index))});
    }
  }
  return requests;
}

}  // namespace dohle::archive
