#include "broker/coordinator/share_state/share_coordinator.h"

#include <deque>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/coordinator/runtime/shard_set.h"
#include "broker/coordinator/share_state/share_state_shard.h"
#include "broker/coordinator/share_state/share_state_transitions.h"
#include "lib/base/java_text.h"
#include "lib/base/mutex.h"
#include "lib/base/parse_number.h"
#include "lib/env/running_tasks.h"
#include "lib/kafka/internal_topics.h"

namespace dohle::coordinator {
namespace {

using ShareDriver = ShardDriver<ShareStateShard>;

constexpr size_t kShareLoadBufferBytes = size_t{5} << 20;
constexpr size_t kMaxRememberedDeletions = 20'000;

ShareShardConfig ToShareShardConfig(const kafka::BrokerSettings& settings) {
  return {settings.share_coordinator_snapshot_update_records_per_snapshot,
          absl::Milliseconds(settings.share_coordinator_write_timeout_ms),
          absl::Milliseconds(settings.share_coordinator_cold_partition_snapshot_interval_ms),
          absl::Milliseconds(settings.share_coordinator_state_topic_prune_interval_ms)};
}

}  // namespace

std::optional<share::SharePartitionKey> ParseShareCoordinatorKey(std::string_view text) {
  // The group id may contain colons.
  const size_t second = text.rfind(':');
  if (second == std::string_view::npos) return std::nullopt;
  const size_t first = text.substr(0, second).rfind(':');
  if (first == std::string_view::npos) return std::nullopt;
  const std::string_view group = text.substr(0, first);
  const std::optional<Uuid> topic = Uuid::Parse(text.substr(first + 1, second - first - 1));
  const std::optional<int32_t> partition = ParseNumber<int32_t>(text.substr(second + 1));
  if (JavaTrim(group).empty() || !topic || !partition) return std::nullopt;
  return share::SharePartitionKey{std::string(group), *topic, PartitionIndex(*partition)};
}

struct ShareCoordinator::Runtime final : ShareShardHost {
  // A driver can outlive this object. It is then stopped, and no longer calls its shard or its factory.
  Runtime(const kafka::BrokerSettings& settings, Parts given)
      : parts(std::move(given)),
        shards(ShardParts{parts.clock, parts.blocking_pool, parts.log, kafka::kShareGroupStateTopic,
                          static_cast<kafka::Codec>(settings.share_coordinator_state_topic_compression_codec),
                          kShareLoadBufferBytes, /*reload_on_divergence=*/true},
               parts.executors, [this, config = ToShareShardConfig(settings), shared = budget] {
                 return std::make_unique<ShareStateShard>(config, *this, shared);
               }) {
    shards.Resize(settings.share_coordinator_state_topic_num_partitions);
  }

  bool HasPartition(const TopicId& topic, PartitionIndex partition) const override {
    return parts.has_partition(topic, partition);
  }

  bool WasDeleted(const TopicId& topic) const override {
    const MutexLock lock(mutex);
    return deleted.contains(topic);
  }

  void Prune(PartitionIndex shard, LeaderEpoch epoch, Offset offset) override {
    // Spawn() would start the task inside the caller's lane.
    env::Executor* here = env::Executor::Current();
    here->Post([here, task = Hold(parts.prune(shard, epoch, offset), running.Take())]() mutable {
      env::Spawn(*here, std::move(task));
    });
  }

  static env::Task<void> Hold(env::Task<void> task, env::RunningTasks::Hold) { co_await std::move(task); }

  const Parts parts;
  // The budget of groups lets the states of one address fill almost half of this one, even without batches.
  const std::shared_ptr<GroupBudget> budget =
      std::make_shared<GroupBudget>(parts.max_bytes, parts.max_bytes / 4);
  env::RunningTasks running;

  mutable Mutex mutex;
  std::set<TopicId> deleted ABSL_GUARDED_BY(mutex);
  std::deque<TopicId> deletion_order ABSL_GUARDED_BY(mutex);

  ShardSet<ShareStateShard> shards;
};

ShareCoordinator::ShareCoordinator(const kafka::BrokerSettings& settings, Parts parts)
    : runtime_(std::make_unique<Runtime>(settings, std::move(parts))) {}

ShareCoordinator::~ShareCoordinator() = default;

env::Task<void> ShareCoordinator::Stop() {
  const auto all = runtime_->shards.All();
  for (ShareDriver* driver : *all) driver->Stop();
  for (ShareDriver* driver : *all) co_await driver->Abandon();
  co_await runtime_->running.WaitUntilIdle();
}

void ShareCoordinator::OnTopicFound(int32_t partitions) { runtime_->shards.Resize(partitions); }

void ShareCoordinator::OnElected(PartitionIndex partition, LeaderEpoch leader_epoch) {
  if (ShareDriver* driver = runtime_->shards.Find(partition)) driver->Elect(leader_epoch);
}

void ShareCoordinator::OnResigned(PartitionIndex partition, LeaderEpoch leader_epoch) {
  if (ShareDriver* driver = runtime_->shards.Find(partition)) driver->Resign(leader_epoch);
}

void ShareCoordinator::OnDeleted(PartitionIndex partition) {
  if (ShareDriver* driver = runtime_->shards.Find(partition)) driver->Delete();
}

void ShareCoordinator::OnTopicsDeleted(const std::vector<TopicId>& topics) {
  Runtime& runtime = *runtime_;
  {
    const MutexLock lock(runtime.mutex);
    for (; runtime.deletion_order.size() > kMaxRememberedDeletions; runtime.deletion_order.pop_front())
      runtime.deleted.erase(runtime.deletion_order.front());
    for (const TopicId& topic : topics) {
      if (runtime.deleted.insert(topic).second) runtime.deletion_order.push_back(topic);
    }
  }
  const auto all = runtime.shards.All();
  for (ShareDriver* driver : *all) {
    env::Task<void> scan = driver->ExecuteWithoutResponse(
        [](ShareStateShard& shard, RequestId, Instant now) { return shard.OnTopicsDeleted(now); });
    env::Spawn(driver->executor(), Runtime::Hold(std::move(scan), runtime.running.Take()));
  }
}

PartitionIndex ShareCoordinator::PartitionFor(const share::SharePartitionKey& key) const {
  const std::string text =
      absl::StrCat(key.group_id, ":", ToString(key.topic_id), ":", key.partition.value());
  return runtime_->shards.For(text).partition();
}

env::Task<share::PersisterResult> ShareCoordinator::Execute(PartitionIndex shard,
                                                            const ShareStateCall& call) {
  ShareDriver* driver = runtime_->shards.Find(shard);
  if (driver == nullptr) co_return ShareStateError(ErrorCode::kNotCoordinator);
  ShareDriver::Operation operation = [&call](ShareStateShard& state, RequestId id, Instant now) {
    return state.Handle(id, call, now);
  };
  ShareDriver::OperationResult outcome =
      co_await driver->Execute(std::move(operation), /*writes=*/call.kind != ShareStateCall::Kind::kSummary);
  if (!outcome.response) co_return ShareStateError(outcome.error);
  co_return *std::move(outcome.response);
}

env::Task<ShareCoordinatorStats> ShareCoordinator::Stats() const {
  const GroupBudget& budget = *runtime_->budget;
  ShareCoordinatorStats stats{0, budget.used_bytes(), budget.max_bytes(), budget.refusals()};
  const auto all = runtime_->shards.All();
  for (ShareDriver* driver : *all) {
    stats.unreadable_records += driver->unreadable_records();
    absl::AnyInvocable<void(const ShareStateShard&)> add = [&stats](const ShareStateShard& shard) {
      stats.share_partitions += shard.share_partitions();
    };
    co_await driver->Inspect(std::move(add));
  }
  co_return stats;
}

}  // namespace dohle::coordinator
