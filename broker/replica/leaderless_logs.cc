#include "broker/replica/leaderless_logs.h"

#include "broker/storage/segment/leader_epoch_scan.h"

namespace dohle::replica {
namespace {

// Fills in the offsets and epochs of `description`. It may read a batch header.
void DescribeLog(const storage::Log& log, LeaderlessLogs::Description& description) {
  const Offset end = log.log_end_offset();
  description.log_start_offset = log.log_start_offset().value();
  description.log_end_offset = end.value();
  // The description uses the epoch of the last batch instead of the log's latest epoch, because a former
  // leader may have started an epoch without writing any records.
  description.last_batch_epoch = log.EpochForOffset(end - 1).value();
  if (description.last_batch_epoch <= 0) return;
  const Offset epoch_start = log.EndOffsetForEpoch(LeaderEpoch(description.last_batch_epoch - 1)).end_offset;
  const int32_t previous_epoch = log.EpochForOffset(epoch_start - 1).value();
  // The current epoch has no leader, so no batch can have that epoch or a later one. Such a value is damage,
  // which the CRC does not detect in this field. The previous epoch is reported instead.
  if (description.last_batch_epoch >= description.current_leader_epoch) {
    description.last_batch_epoch = previous_epoch;
    return;
  }
  if (!storage::IsLastBatch(log.segments(), epoch_start, end)) return;
  description.lone_batch_offset = epoch_start.value();
  description.previous_epoch = previous_epoch;
}

}  // namespace

env::Task<void> LeaderlessLogs::Update(const metadata::MetadataImage& image,
                                       const std::vector<AssignedPartition>& changed) {
  size_t changes = std::erase_if(logs_, [&](const auto& entry) {
    const metadata::TopicImage* topic = image.topics.Find(entry.first.topic_id);
    const auto* partition = topic == nullptr ? nullptr : topic->Partition(entry.first.partition);
    return partition == nullptr || partition->leader_epoch.value() != entry.second.current_leader_epoch;
  });
  for (const AssignedPartition& each : changed) {
    if (each.registration->leader != kNoNode || each.registration->replicas.size() == 1) continue;
    Description description{.topic_id = each.topic->id,
                            .partition_index = each.partition.value(),
                            .current_leader_epoch = each.registration->leader_epoch.value()};
    if (const std::shared_ptr<Partition> partition = partitions_.Find(each.topic->id, each.partition)) {
      LocalLog& local = partition->local_log();
      env::LaneGuard in_lane = co_await local.EnterLane();
      if (!local.usable()) continue;
      co_await OnIoThread(local.pool(), [&] { DescribeLog(local.log(), description); });
      description.damaged = local.damaged();
    } else if (!unloadable_.IsCorrupt({each.topic->name, each.partition})) {
      continue;
    }
    logs_[{each.topic->id, each.partition}] = description;
    ++changes;
  }
  if (changes == 0) co_return;
  auto report = std::make_shared<std::vector<Description>>();
  for (const auto& [key, description] : logs_) report->push_back(description);
  current_.store(std::move(report));
}

}  // namespace dohle::replica
