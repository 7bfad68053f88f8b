// ShareCoordinator stores the durable state of share partitions (KIP-932). Each partition of __share_group_state that
// the broker leads is a shard (see share_state_shard.h). The methods may be called on any executor, but not from
// inside a lane.
//
// The backup does not pause this coordinator, because its state takes no part in transactions.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/coordinator/runtime/partition_log.h"
#include "broker/coordinator/share_state/share_state_call.h"
#include "lib/env/executor.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::coordinator {

// Parses the key of FindCoordinator, which is "GROUP:TOPIC_ID:PARTITION". Returns nullopt if it is malformed.
std::optional<share::SharePartitionKey> ParseShareCoordinatorKey(std::string_view text);

struct ShareCoordinatorStats {
  size_t share_partitions = 0;
  size_t memory_bytes = 0;
  size_t memory_limit_bytes = 0;
  uint64_t memory_refusals = 0;
  uint64_t unreadable_records = 0;
};

class ShareCoordinator {
 public:
  static constexpr size_t kDefaultMaxBytes = size_t{512} << 20;

  // The references must outlive the coordinator. The functions are called on any thread.
  struct Parts {
    const env::Clock& clock;
    env::BlockingPool& blocking_pool;
    PartitionLog& log;  // Its last chunk must not be returned before the whole log is committed.
    // Returns whether the broker's metadata has the partition. It must not block.
    std::function<bool(const TopicId&, PartitionIndex)> has_partition;
    // Raises the log start offset of a partition of __share_group_state, if this broker leads it in that epoch.
    std::function<env::Task<void>(PartitionIndex, LeaderEpoch, Offset)> prune;
    std::vector<env::Executor*> executors;
    // The limit on memory applies to new state only. State that is loaded from the log is always accepted.
    size_t max_bytes = kDefaultMaxBytes;
  };

  ShareCoordinator(const kafka::BrokerSettings& settings, Parts parts);
  ~ShareCoordinator();

  // Unloads the shards, which fails the waiting calls with NOT_COORDINATOR, and waits for the background tasks.
  env::Task<void> Stop();

  // These methods report changes of __share_group_state. They have the same contracts as in GroupCoordinator.
  void OnTopicFound(int32_t partitions);
  void OnElected(PartitionIndex partition, LeaderEpoch leader_epoch);
  void OnResigned(PartitionIndex partition, LeaderEpoch leader_epoch);
  void OnDeleted(PartitionIndex partition);
  // Deletes the states of these topics in the background, also in the shards that this broker loads later.
  void OnTopicsDeleted(const std::vector<TopicId>& topics);

  // Returns the partition of __share_group_state that stores `key`. Its leader is the coordinator of that key.
  PartitionIndex PartitionFor(const share::SharePartitionKey& key) const;

  // Performs `call`, which must outlive the task, and returns when its effect is replicated. `shard` must be the result
  // of PartitionFor(). The errors are those of the APIs 83 to 87.
  env::Task<share::PersisterResult> Execute(PartitionIndex shard, const ShareStateCall& call);

  env::Task<ShareCoordinatorStats> Stats() const;

 private:
  struct Runtime;
  const std::unique_ptr<Runtime> runtime_;
};

}  // namespace dohle::coordinator
