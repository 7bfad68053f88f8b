#include "broker/coordinator/transaction/transaction_runtime.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/transaction/marker_sender.h"
#include "lib/env/time_slice.h"

namespace dohle::coordinator {
namespace {

// Starts `task` on the current executor after the caller has left its lane. Spawn() would start it at once.
void SpawnOutsideLane(env::Task<void> task) {
  env::Executor* here = env::Executor::Current();
  DOHLE_CHECK(here != nullptr);
  here->Post([here, posted = std::move(task)]() mutable { env::Spawn(*here, std::move(posted)); });
}

void AddShardStats(const TransactionShard& shard, TransactionStats* stats) {
  const TransactionTable& table = shard.table();
  stats->transactional_ids += table.entries().size();
  stats->open_transactions += table.open_ids().size();
  for (const std::string_view id : table.open_ids()) {
    const TransactionState& state = *table.Latest(id);
    if (state.is_prepared()) ++stats->completing_transactions;
    stats->oldest_start_ms = std::min(stats->oldest_start_ms.value_or(INT64_MAX), state.start_ms);
  }
}

}  // namespace

TransactionRuntime::TransactionRuntime(const TransactionConfig& config, TransactionCoordinator::Parts parts)
    : config_(config),
      parts_(std::move(parts)),
      budget_(std::make_shared<GroupBudget>(config.max_bytes, config.max_bytes_per_address)),
      // A driver can outlive this object. It is then stopped, and no longer calls its shard or its factory.
      shards_(
          ShardParts{parts_.clock, parts_.blocking_pool, parts_.log, "__transaction_state",
                     kafka::Codec::kNone, static_cast<size_t>(config.transaction_state_log_load_buffer_size),
                     /*reload_on_divergence=*/true, parts_.gate},
          parts_.executors, [config, this, budget = budget_] {
            return std::make_unique<TransactionShard>(config, *this, budget);
          }) {
  shards_.Resize(config.transaction_state_log_num_partitions);
}

env::Task<void> TransactionRuntime::Stop() {
  stop_.Stop();
  const auto all = shards_.All();
  for (Driver* driver : *all) driver->Stop();
  // An operation that is running in a lane can still start a task.
  for (Driver* driver : *all) {
    absl::AnyInvocable<void(const TransactionShard&)> nothing = [](const TransactionShard&) {};
    co_await driver->Inspect(std::move(nothing));
  }
  co_await running_.WaitUntilIdle();
}

env::Task<TransactionResult> TransactionRuntime::Execute(TransactionCall call) {
  TransactionResult result;
  result.error = ErrorCode::kInvalidRequest;
  if (call.transactional_id.empty()) co_return result;
  const auto* add = std::get_if<AddOperation>(&call.request.operation);
  const bool writes = add == nullptr || !add->verify_only;
  const bool may_need_id = add == nullptr;
  Driver& driver = shards_.For(call.transactional_id);
  for (;;) {
    Driver::Operation operation = [&call, may_need_id](TransactionShard& shard, RequestId id, Instant now) {
      if (may_need_id) return shard.Handle(id, call, now);
      return shard.Handle(id, std::move(call), now);
    };
    Driver::OperationResult outcome = co_await driver.Execute(std::move(operation), writes);
    result.error = outcome.error;
    if (!outcome.response) co_return result;
    if (!outcome.response->needs_producer_id) co_return *std::move(outcome.response);
    DOHLE_CHECK(may_need_id && call.unused_producer_id == kNoProducerId);
    const StatusOr<ProducerId> id = co_await parts_.next_producer_id();
    result.error = ErrorCode::kCoordinatorLoadInProgress;
    if (!id.ok() || *id < ProducerId(0)) co_return result;
    call.unused_producer_id = *id;
  }
}

env::Task<TransactionStats> TransactionRuntime::Stats() const {
  constexpr size_t kMaxTransactionsPerTurn = 5000;
  TransactionStats stats;
  stats.commits = outcomes_[static_cast<size_t>(Outcome::kCommit)];
  stats.timeouts = outcomes_[static_cast<size_t>(Outcome::kTimeout)];
  stats.aborts = outcomes_[static_cast<size_t>(Outcome::kAbort)] + stats.timeouts;
  stats.memory_bytes = budget_->used_bytes();
  stats.memory_limit_bytes = budget_->max_bytes();
  stats.memory_refusals = budget_->refusals();
  auto slice = env::TimeSlice::WithMaxWork(kMaxTransactionsPerTurn);
  const auto all = shards_.All();
  for (Driver* driver : *all) {
    stats.unreadable_records += driver->unreadable_records();
    const size_t open_before = stats.open_transactions;
    absl::AnyInvocable<void(const TransactionShard&)> add = [&stats](const TransactionShard& shard) {
      AddShardStats(shard, &stats);
    };
    co_await driver->Inspect(std::move(add));
    if (slice.IsOver(stats.open_transactions - open_before)) co_await slice.Pause();
  }
  co_return stats;
}

void TransactionRuntime::SendMarkers(MarkerJob job) {
  SpawnOutsideLane(RunMarkerJob(std::move(job), running_.Take()));
}

void TransactionRuntime::AbortWithProducerId(PartitionIndex shard, std::string transactional_id) {
  SpawnOutsideLane(RunAbort(shard, std::move(transactional_id), running_.Take()));
}

env::Task<void> TransactionRuntime::RunMarkerJob(MarkerJob job, env::RunningTasks::Hold) {
  const MarkerDelivery delivery = co_await DeliverMarkers(job, parts_.markers, stop_);
  if (delivery == MarkerDelivery::kInterrupted) co_return;
  const bool rejected = delivery == MarkerDelivery::kRejected;
  Driver::Operation operation = [&job, rejected](TransactionShard& shard, RequestId, Instant now) {
    // The flag is set in the lane, so it shows reliably whether this is still the shard that created the job.
    // A later shard has a job of its own, and may already be in the next transaction (KAFKA-16352).
    return *job.unloaded ? TransactionShard::Effects()
                         : shard.OnMarkersWritten(job.transactional_id, now, rejected);
  };
  if (Driver* driver = shards_.Find(job.shard)) co_await driver->ExecuteWithoutResponse(std::move(operation));
}

env::Task<void> TransactionRuntime::RunAbort(PartitionIndex shard, std::string transactional_id,
                                             env::RunningTasks::Hold) {
  if (stop_.stopped()) co_return;
  const StatusOr<ProducerId> id = co_await parts_.next_producer_id();
  // The next scan for timeouts tries again.
  if (!id.ok() || *id < ProducerId(0)) co_return;
  Driver::Operation operation = [&transactional_id, &id](TransactionShard& shard, RequestId, Instant now) {
    return shard.AbortIfTimedOut(transactional_id, *id, now);
  };
  if (Driver* driver = shards_.Find(shard)) co_await driver->ExecuteWithoutResponse(std::move(operation));
}

}  // namespace dohle::coordinator
