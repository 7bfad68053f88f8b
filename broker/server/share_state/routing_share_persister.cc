#include "broker/server/share_state/routing_share_persister.h"

#include <utility>

#include "broker/server/adapters/coordinator_route.h"
#include "broker/server/config/internal_topics.h"
#include "lib/base/backoff.h"
#include "lib/env/for_each_bounded.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using share::PersisterResult;
using share::SharePartitionKey;

// This time is a little longer than the default of share.coordinator.write.timeout.ms.
constexpr absl::Duration kPersisterTimeout = absl::Seconds(6);
constexpr Backoff kPersisterBackoff = Backoff::FromMs(5, 250);
constexpr size_t kMaxConcurrentShareCalls = 1000;

std::vector<coordinator::ShareStateCall> CallsFor(coordinator::ShareStateCall::Kind kind,
                                                  std::vector<SharePartitionKey> keys) {
  std::vector<coordinator::ShareStateCall> calls;
  calls.reserve(keys.size());
  for (SharePartitionKey& key : keys) calls.push_back({kind, std::move(key)});
  return calls;
}

LeaderEpoch CurrentLeaderEpoch(const metadata::MetadataImage& image, const SharePartitionKey& key) {
  const metadata::TopicImage* topic = image.topics.Find(key.topic_id);
  const auto* partition = topic == nullptr ? nullptr : topic->Partition(key.partition);
  return partition == nullptr ? kNoLeaderEpoch : partition->leader_epoch;
}

bool IsCoordinatorUnreachable(ErrorCode error) {
  return error == ErrorCode::kNotCoordinator || error == ErrorCode::kCoordinatorLoadInProgress ||
         error == ErrorCode::kCoordinatorNotAvailable || error == ErrorCode::kNetworkException;
}

}  // namespace

bool HasPartition(const metadata::MetadataImage& image, const TopicId& topic, PartitionIndex partition) {
  const metadata::TopicImage* found = image.topics.Find(topic);
  return found != nullptr && found->Partition(partition) != nullptr;
}

env::Task<std::vector<PersisterResult>> RoutingSharePersister::Initialize(
    std::vector<Initialization> partitions) {
  std::vector<Call> calls;
  calls.reserve(partitions.size());
  const metadata::ImagePtr image = parts_.metadata.Current();
  for (Initialization& partition : partitions) {
    const LeaderEpoch log_epoch =
        partition.start_offset > Offset(0) ? CurrentLeaderEpoch(*image, partition.key) : kNoLeaderEpoch;
    calls.push_back({Call::Kind::kInitialize,
                     std::move(partition.key),
                     {.state_epoch = partition.state_epoch,
                      .start_offset = partition.start_offset,
                      .log_epoch = log_epoch}});
  }
  return PerformAll(std::move(calls));
}

env::Task<PersisterResult> RoutingSharePersister::Read(SharePartitionKey key, LeaderEpoch leader_epoch) {
  return Perform({Call::Kind::kRead, std::move(key), {.leader_epoch = leader_epoch}}, Deadline());
}

env::Task<PersisterResult> RoutingSharePersister::Write(SharePartitionKey key, share::ShareState update) {
  return Perform({Call::Kind::kWrite, std::move(key), std::move(update)}, Deadline());
}

env::Task<std::vector<PersisterResult>> RoutingSharePersister::Delete(std::vector<SharePartitionKey> keys) {
  return PerformAll(CallsFor(Call::Kind::kDelete, std::move(keys)));
}

env::Task<std::vector<PersisterResult>> RoutingSharePersister::ReadSummary(
    std::vector<SharePartitionKey> keys) {
  return PerformAll(CallsFor(Call::Kind::kSummary, std::move(keys)));
}

env::MonotonicTime RoutingSharePersister::Deadline() const { return parts_.clock.Now() + kPersisterTimeout; }

env::Task<std::vector<PersisterResult>> RoutingSharePersister::PerformAll(std::vector<Call> calls) {
  const env::RunningTasks::Hold hold = running_.Take();
  std::vector<PersisterResult> results(calls.size());
  const env::MonotonicTime deadline = Deadline();
  const auto perform = [&](size_t i) { return PerformInto(std::move(calls[i]), deadline, results[i]); };
  co_await env::ForEachBounded(calls.size(), kMaxConcurrentShareCalls, perform);
  co_return results;
}

env::Task<void> RoutingSharePersister::PerformInto(Call call, env::MonotonicTime deadline,
                                                   PersisterResult& result) {
  result = co_await Perform(std::move(call), deadline);
}

env::Task<PersisterResult> RoutingSharePersister::Perform(Call call, env::MonotonicTime deadline) {
  const env::RunningTasks::Hold hold = running_.Take();
  PersisterResult result{ErrorCode::kCoordinatorNotAvailable};
  for (int failures = 0; !stop_.stopped() && parts_.clock.Now() < deadline; ++failures) {
    const PartitionIndex shard = parts_.local.PartitionFor(call.key);
    CoordinatorRoute route = RouteToCoordinator(*parts_.metadata.Current(), kShareGroupStateTopic, shard,
                                                parts_.node_id, parts_.listener);
    if (route.local) {
      result = co_await parts_.local.Execute(shard, call);
    } else if (route.endpoint) {
      result =
          co_await parts_.channel.Send(route.leader, *std::move(route.endpoint), call, kPersisterTimeout);
    } else {
      result = {ErrorCode::kCoordinatorNotAvailable, "The partition of __share_group_state has no leader."};
      if (parts_.metadata.Current()->topics.Find(kShareGroupStateTopic) == nullptr &&
          !creating_topic_.exchange(true)) {
        co_await parts_.create_topic();
        creating_topic_ = false;
      }
    }
    if (!ShouldRepeat(call, result.error)) break;
    co_await stop_.SleepFor(kPersisterBackoff.Delay(failures));
  }
  if (IsCoordinatorUnreachable(result.error)) result.error = ErrorCode::kCoordinatorNotAvailable;
  co_return result;
}

bool RoutingSharePersister::ShouldRepeat(const Call& call, ErrorCode error) const {
  // The coordinator's broker may not have learned of a new partition yet.
  if (error == ErrorCode::kUnknownTopicOrPartition)
    return HasPartition(*parts_.metadata.Current(), call.key.topic_id, call.key.partition);
  if (error == ErrorCode::kNetworkException)
    return call.kind != Call::Kind::kInitialize && call.kind != Call::Kind::kDelete;
  return IsCoordinatorUnreachable(error);
}

}  // namespace dohle::server
