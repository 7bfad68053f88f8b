// An in-memory PartitionLog whose delays and failures a test controls.
#pragma once

#include <gtest/gtest.h>
#include <map>

#include "broker/coordinator/runtime/partition_log.h"
#include "lib/env/sleep.h"
#include "lib/kafka/record_batch.h"

namespace dohle::coordinator {

class FakePartitionLog : public PartitionLog {
 public:
  env::Task<StatusOr<Offset>> Append(PartitionIndex partition, std::string batch) override {
    EXPECT_FALSE(appending[partition]) << "two appends at a time";
    appending[partition] = true;
    co_await env::Sleep(delay);
    appending[partition] = false;
    ++appends;
    largest = std::max(largest, batch.size());
    if (!failure.ok()) co_return failure;
    if (batch.size() > max_batch_bytes) co_return absl::ResourceExhaustedError("too large");
    const Offset base(next[partition]);
    kafka::SetBaseOffset(batch.data(), base);
    next[partition] = kafka::RecordBatchView(batch).next_offset().value();
    bytes[partition] += batch;
    co_return base;
  }

  env::Task<StatusOr<Offset>> AppendAt(PartitionIndex partition, Offset log_end, std::string batch) override {
    if (log_end.value() != next[partition]) co_return absl::FailedPreconditionError("the log has changed");
    const StatusOr<Offset> appended = co_await Append(partition, std::move(batch));
    co_return failure_after_append.ok() ? appended : StatusOr<Offset>(failure_after_append);
  }

  size_t MaxBatchBytes(PartitionIndex) const override { return max_batch_bytes; }

  env::Task<StatusOr<Chunk>> Read(PartitionIndex partition, Offset from, size_t max_bytes) override {
    co_await env::Sleep(delay);
    if (from > Offset(0) && !read_failure.ok()) co_return read_failure;
    Chunk chunk;
    chunk.generation = removes_tombstones ? from.value() : 0;
    chunk.next_offset = from;
    chunk.at_end = true;
    for (kafka::BatchCursor cursor(bytes[partition]); auto batch = cursor.Next();) {
      if (batch->last_offset() < from) continue;
      if (!chunk.batches.empty() && chunk.batches.size() + batch->size() > max_bytes) {
        chunk.at_end = false;
        break;
      }
      chunk.batches += batch->bytes();
      chunk.next_offset = batch->next_offset();
    }
    co_return chunk;
  }

  absl::Duration delay = absl::Milliseconds(5);
  Status failure;
  Status failure_after_append;      // Returned by AppendAt(), although the batch is in the log.
  Status read_failure;              // Returned by every read except the first one of a load.
  bool removes_tombstones = false;  // If true, each read of a load has another generation.
  int appends = 0;
  size_t largest = 0;  // The size of the largest batch.
  size_t max_batch_bytes = 1 << 20;
  std::map<PartitionIndex, std::string> bytes;
  std::map<PartitionIndex, int64_t> next;
  std::map<PartitionIndex, bool> appending;
};

}  // namespace dohle::coordinator
