#include "tests/sim/transactions/writer.h"

namespace dohle::sim {

env::Task<void> MaybeStall(const ClientContext& context) {
  if (context.OneIn(30)) {
    co_await env::Sleep(context.Below(absl::Milliseconds(2 * kTransactionTimeoutMs)));
  } else if (context.OneIn(3)) {
    co_await env::Sleep(context.Below(absl::Milliseconds(500)));
  }
}

TransactionWriter::TransactionWriter(const ClientContext& context, const TransactionalOptions& options)
    : context_(context),
      partitions_(PartitionsOf({kInputTopic, kCompactedTopic})),
      producer_(context, options),
      reader_(context, options.transactional_id + "-reader") {}

env::Task<void> TransactionWriter::Run() {
  ++context_.control.running;
  while (!context_.control.stopping) {
    const bool succeeded = co_await Transact();
    // The longer pause lets the other writer of the same id finish some transactions before it is fenced.
    co_await Pause(context_.control, context_.Below(absl::Milliseconds(succeeded ? 1000 : 3000) /
                                                    (context_.OneIn(3) ? 1000 : 1)));
  }
  --context_.control.running;
}

env::Task<bool> TransactionWriter::WriteBatches() {
  for (uint64_t left = 1 + context_.env.random.Below(3); left > 0; --left) {
    const TopicPartition partition = context_.Pick(partitions_);
    const std::vector<int64_t> no_sources(1 + context_.env.random.Below(3), -1);
    const bool sent = co_await producer_.Send(partition, no_sources);
    if (!sent) co_return false;
    // A read within the transaction gives the checker for circular reads its dependencies.
    if (context_.OneIn(4)) co_await reader_.ReadAnywhere(partition, producer_.transaction_number());
    if (left > 1 && context_.OneIn(2)) co_await MaybeStall(context_);
  }
  if (!context_.OneIn(8)) co_return true;
  const TopicPartition scratch{kScratchTopic, PartitionIndex(0)};
  const std::vector<int64_t> no_source(1, -1);
  co_return co_await producer_.Send(scratch, no_source);
}

env::Task<bool> TransactionWriter::Transact() {
  const bool begun = co_await producer_.Begin();
  if (!begun) co_return false;
  // Only the first protocol version depends on the verification guard, and few late batches meet that race.
  if (context_.OneIn(producer_.version2() ? 5 : 2)) {
    // A producer does this if it gives up waiting for its first batch.
    const TopicPartition partition = context_.Pick(partitions_);
    co_await producer_.SendLate(partition);
    co_return co_await producer_.Abort();
  }
  const bool written = co_await WriteBatches();
  co_await MaybeStall(context_);
  if (context_.control.stopping || context_.OneIn(25)) {
    producer_.Abandon();
    co_return false;
  }
  if (written && !context_.OneIn(6)) co_return co_await producer_.Commit();
  co_return co_await producer_.Abort();
}

}  // namespace dohle::sim
