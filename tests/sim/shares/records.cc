#include "tests/sim/shares/records.h"

#include <fmt/format.h>

#include <utility>

#include "tests/sim/shares/workload.h"
#include "tests/sim/transactions/writer.h"

namespace dohle::sim::shares {
namespace {

env::Task<void> Transact(const ClientContext& context, TransactionalProducer* producer) {
  bool succeeded = co_await producer->Begin();
  if (!succeeded) co_return;
  for (uint64_t batches = 1 + context.env.random.Below(3); succeeded && batches > 0; --batches) {
    std::vector<WrittenRecord> records(1 + context.env.random.Below(6),
                                       {context.Pick(PartitionsOf({kKeyedTopic}))});
    // Compaction removes most of the records that share a key. The other records have unique keys.
    for (WrittenRecord& record : records) {
      if (context.OneIn(2)) record.key = fmt::format("key-{}", context.env.random.Below(3));
    }
    succeeded = co_await producer->SendRecords(std::move(records));
  }
  co_await MaybeStall(context);
  if (context.OneIn(25)) {
    producer->Abandon();
  } else if (succeeded && !context.OneIn(4)) {
    (void)co_await producer->Commit();
  } else {
    (void)co_await producer->Abort();
  }
}

}  // namespace

env::Task<void> WriteKeyedRecords(ClientContext context, TransactionalProducer* producer) {
  while (!context.control.stopping) {
    co_await Transact(context, producer);
    co_await Pause(context.control, context.Below(absl::Seconds(2)));
  }
  --context.control.running;
}

void AddProducedRecords(const History& producers, ShareHistory& history) {
  for (const SentBatch& batch : producers.batches()) {
    const int64_t base_offset = batch.base_offset.value_or(-1);
    for (int32_t i = 0; i < batch.count; ++i) {
      history.partitions[batch.partition].produced[RecordValue(batch, i)] = {
          .offset = base_offset < 0 ? -1 : base_offset + i,
          .required = base_offset >= 0,
          .sent_at = batch.created_at};
    }
  }
}

void AddProducedRecords(const TransactionHistory& producers, Visibility visibility, ShareHistory& history) {
  for (int number = 0; number < std::ssize(producers.transactions); ++number) {
    const Transaction& transaction = producers.transactions[static_cast<size_t>(number)];
    const bool committed = transaction.commit == CommitState::kAcknowledged;
    const bool aborted = !committed && transaction.commit != CommitState::kUnknown;
    for (int i = 0; i < std::ssize(transaction.records); ++i) {
      const WrittenRecord& written = transaction.records[static_cast<size_t>(i)];
      // The cleaner also removes the records of aborted transactions.
      const bool removable = visibility.compacted && (!committed || !written.key.empty());
      ProducedRecord record{.offset = written.offset, .sent_at = transaction.began_at};
      record.required = written.offset >= 0 && !removable && (committed || !visibility.read_committed);
      if (visibility.read_committed)
        record.visible_from = aborted ? MonotonicTime::Max() : transaction.commit_requested_at;
      history.partitions[written.partition].produced[ToValue({number, i})] = record;
    }
  }
}

}  // namespace dohle::sim::shares
