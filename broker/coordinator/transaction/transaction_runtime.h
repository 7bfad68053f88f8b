// TransactionRuntime owns the shards of a transaction coordinator, and performs the work that they cannot do
// inside their lanes: sending markers and obtaining producer ids. The class is thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <string>

#include "broker/coordinator/runtime/shard_set.h"
#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/coordinator/transaction/transaction_shard.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"

namespace dohle::coordinator {

class TransactionRuntime final : public TransactionHost {
 public:
  using Driver = ShardDriver<TransactionShard>;

  TransactionRuntime(const TransactionConfig& config, TransactionCoordinator::Parts parts);

  // Has the same contract as TransactionCoordinator::Stop().
  env::Task<void> Stop();
  // Decides `call` in its shard, and returns the result once the state on which it is based is replicated.
  env::Task<TransactionResult> Execute(TransactionCall call);
  env::Task<TransactionStats> Stats() const;

  ShardSet<TransactionShard>& shards() { return shards_; }
  const TransactionCoordinator::Parts& parts() const { return parts_; }
  const TransactionConfig& config() const { return config_; }

  int16_t TransactionVersion() const override { return parts_.transaction_version(); }
  size_t MaxBatchBytes(PartitionIndex shard) const override { return parts_.log.MaxBatchBytes(shard); }
  ProducerId EndOfDoubtfulProducers(PartitionIndex shard) const override {
    return parts_.end_of_doubtful_producers ? parts_.end_of_doubtful_producers(shard) : ProducerId(0);
  }
  void SendMarkers(MarkerJob job) override;
  void AbortWithProducerId(PartitionIndex shard, std::string transactional_id) override;
  void Count(Outcome outcome) override { ++outcomes_[static_cast<size_t>(outcome)]; }

 private:
  env::Task<void> RunMarkerJob(MarkerJob job, env::RunningTasks::Hold hold);
  env::Task<void> RunAbort(PartitionIndex shard, std::string transactional_id, env::RunningTasks::Hold hold);

  const TransactionConfig config_;
  const TransactionCoordinator::Parts parts_;
  const std::shared_ptr<GroupBudget> budget_;
  std::array<std::atomic<uint64_t>, 3> outcomes_ = {};  // The index is an Outcome.
  env::StopSignal stop_;
  env::RunningTasks running_;
  ShardSet<TransactionShard> shards_;
};

}  // namespace dohle::coordinator
