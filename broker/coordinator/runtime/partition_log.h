// The interface through which a coordinator accesses its internal topic. It is implemented on top of
// broker/replica.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/coordinator/runtime/effects.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/clock.h"
#include "lib/env/task.h"
#include "lib/kafka/compression.h"
#include "lib/kafka/error_code.h"

namespace dohle::coordinator {

class CommitGate;

// Provides access to the partitions of the internal topic that this broker leads. The methods are called from
// any thread. Append() and Read() are never called from inside a lane.
class PartitionLog {
 public:
  virtual ~PartitionLog() = default;

  // Appends one batch in format v2 with acks=all. The batch has the base offset 0, which the log replaces.
  // Returns the assigned base offset once the high watermark has passed the batch. The coordinator has at
  // most one append in progress for each partition.
  //
  // An error must mean that the batch is not in the log, or that this broker no longer leads the partition.
  // In the second case, the coordinator's OnResigned() must follow. The errors are:
  // - kUnavailable: There are too few in-sync replicas, or the append timed out before it reached the log.
  // - kFailedPrecondition: This broker is not the leader, or the disk has failed. The clients then look for
  //   another coordinator.
  // - kResourceExhausted or kInvalidArgument: The batch is too large.
  virtual env::Task<StatusOr<Offset>> Append(PartitionIndex partition, std::string batch) = 0;
  // Works like Append(), but fails with kFailedPrecondition unless `log_end` is the log end offset. A log whose
  // coordinator does not set ShardParts::reload_on_divergence need not override it.
  virtual env::Task<StatusOr<Offset>> AppendAt(PartitionIndex partition, [[maybe_unused]] Offset log_end,
                                               std::string batch) {
    return Append(partition, std::move(batch));
  }

  struct TransactionalBatch {
    std::string bytes;  // Empty for a marker.
    std::shared_ptr<const TransactionalWrite> transaction;
  };
  struct TransactionalResult {
    kafka::ErrorCode rejection = kafka::ErrorCode::kNone;  // The reason why the batch is not in the log.
    Offset base_offset{-1};
  };
  // Appends the batches in order, and returns one result for each when all accepted batches are committed. An
  // error means that this broker no longer leads the partition. It counts as the one append in progress. A log
  // whose coordinator has no transactional writes need not override it.
  virtual env::Task<StatusOr<std::vector<TransactionalResult>>> AppendTransactional(
      PartitionIndex, std::vector<TransactionalBatch>) {
    co_return MakeStatus(StatusCode::kUnimplemented, "this log has no transactions");
  }

  // Returns the size of the largest batch that the partition currently accepts. This is the smaller of the
  // topic's max.message.bytes and segment.bytes, which can change at run time. Returns 0 if the partition no
  // longer exists. It may be called from inside a lane.
  virtual size_t MaxBatchBytes(PartitionIndex partition) const = 0;

  struct Chunk {
    std::string batches;  // Complete batches, concatenated.
    Offset next_offset;   // The offset at which the next read continues.
    bool at_end = false;  // True if `next_offset` is the log end offset.
    // It changes when compaction removes a tombstone or a transaction marker. Chunks of different generations
    // must not be combined.
    int64_t generation = 0;
  };
  // Reads about `max_bytes`, but at least one batch, starting with the batch that contains `from`. If `from`
  // is before the start of the log, the read starts there. It reads up to the log end offset instead of the
  // high watermark, because a leader eventually commits everything in its log.
  virtual env::Task<StatusOr<Chunk>> Read(PartitionIndex partition, Offset from, size_t max_bytes) = 0;
};

// The components and settings that all shards of one coordinator share. The referenced objects must outlive
// the shards, except for `log`, which is not used after ShardDriver::Stop().
struct ShardParts {
  const env::Clock& clock;
  env::BlockingPool& blocking_pool;  // The pool on which partitions are replayed.
  PartitionLog& log;
  std::string_view topic;    // The name of the internal topic, for log messages.
  kafka::Codec codec;        // The compression of new batches.
  size_t load_buffer_bytes;  // The size of one read while a shard is loaded.
  // If true, a shard never writes on the basis of a state that may differ from its log. It appends only at the
  // offset that follows the last record it knows. After an append that has failed for that or an unknown reason,
  // and may have reached the log, the shard is discarded and loaded again.
  //
  // It must be false for a shard with transactional writes, which AppendAt() cannot append. The group coordinator
  // does not need it. If a batch reaches its log despite an error, the sender repeats the marker or the offsets,
  // or aborts the transaction, so the state in memory catches up with the log.
  bool reload_on_divergence = false;
  std::shared_ptr<const CommitGate> gate = nullptr;  // If it is null, the shards are never paused.
};

}  // namespace dohle::coordinator
