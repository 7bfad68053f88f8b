#include "broker/replica/leaderless_logs.h"

#include "broker/metadata/losses.h"

namespace dohle::replica {
namespace {

// Fills in the offsets and epochs of `description`. It may read a batch header.
void DescribeLog(const storage::Log& log, LeaderlessLogs::Description& description) {
  const Offset end = log.log_end_offset();
  description.log_start_offset = log.log_start_offset().value();
  description.log_end_offset = end.value();
  // The latest epoch of a former leader may have no records, so the epoch of the last batch counts.
  description.last_batch_epoch = log.EpochForOffset(end - 1).value();
  if (description.last_batch_epoch <= 0) return;
  const Offset epoch_start = log.EndOffsetForEpoch(LeaderEpoch(description.last_batch_epoch - 1)).end_offset;
  const int32_t previous_epoch = log.EpochForOffset(epoch_start - 1).value();
  // No batch can have an epoch that has had no leader yet. The CRC does not cover that field, so it is damaged.
  if (description.last_batch_epoch >= description.current_leader_epoch) {
    description.last_batch_epoch = previous_epoch;
    return;
  }
  storage::Segment& segment = log.segments().at(log.segments().IndexOf(epoch_start));
  const auto first = segment.Find(epoch_start);
  segment.CloseFiles();
  if (!first.ok() || !first->has_value() || (*first)->last_offset + 1 != end) return;
  description.lone_batch_offset = epoch_start.value();
  description.previous_epoch = previous_epoch;
}

LeaderlessLogs::Description EmptyDescription(const AssignedPartition& partition) {
  return {.topic_id = partition.topic->id,
          .partition_index = partition.partition.value(),
          .current_leader_epoch = partition.registration->leader_epoch.value()};
}

// The controller compares the only replica of a partition only with a former one, and only after an unclean shutdown.
bool MayBeCompared(const metadata::MetadataImage& image, const metadata::PartitionRegistration& state) {
  if (state.replicas.size() > 1) return state.leader == kNoNode;
  return metadata::HasNoCompleteReplica(state) && image.cluster.brokers.size() > 1;
}

}  // namespace

env::Task<void> LeaderlessLogs::Update(const metadata::MetadataUpdate& update,
                                       const std::vector<AssignedPartition>& changed) {
  const metadata::MetadataImage& image = *update.after;
  size_t changes = std::erase_if(logs_, [&](const auto& entry) {
    const metadata::TopicImage* topic = image.topics.Find(entry.first.topic_id);
    const auto* partition = topic == nullptr ? nullptr : topic->Partition(entry.first.partition);
    return partition == nullptr || partition->leader_epoch.value() != entry.second.current_leader_epoch;
  });
  for (const AssignedPartition& each : changed) {
    if (!MayBeCompared(image, *each.registration)) continue;
    Description description = EmptyDescription(each);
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
  auto describe_former = [&](const AssignedPartition& each, const storage::Log& log) {
    DescribeLog(log, logs_[{each.topic->id, each.partition}] = EmptyDescription(each));
    ++changes;
  };
  co_await former_.VisitLeaderless(update, describe_former);
  if (changes == 0) co_return;
  auto report = std::make_shared<std::vector<Description>>();
  for (const auto& [key, description] : logs_) report->push_back(description);
  current_.store(std::move(report));
}

}  // namespace dohle::replica
