// WriteQueue holds the writes of a shard that wait for the next append, and combines them into batches that
// fit the topic's size limit. It is not thread-safe.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "broker/coordinator/runtime/effects.h"
#include "broker/coordinator/runtime/partition_log.h"
#include "lib/kafka/error_code.h"

namespace dohle::coordinator {

// Returns an upper bound for the size of `record` within an uncompressed batch.
size_t MaxEncodedSize(const Record& record);

// Encodes `records` as one batch like Kafka's coordinator does: with the timestamp type CreateTime, the base
// sequence 0 and no producer ID. If the codec fails, the batch is not compressed. With `transaction`, the
// batch is transactional, and has that producer and no sequence number. A durable record makes the base
// sequence kafka::kDurableBatchSequence.
std::string EncodeBatch(const std::vector<Record>& records, int64_t timestamp_ms,
                        kafka::Codec codec = kafka::Codec::kNone,
                        const TransactionalWrite* transaction = nullptr);

// Returns the error that a state machine receives when PartitionLog::Append() has failed with `status`. It is
// NOT_ENOUGH_REPLICAS for a timeout or too few replicas, NOT_LEADER_OR_FOLLOWER for a lost leadership,
// RECORD_LIST_TOO_LARGE for an oversized batch, and otherwise UNKNOWN_SERVER_ERROR.
kafka::ErrorCode ToAppendError(const Status& status);

class WriteQueue {
 public:
  // The queue is full at this size, which it reaches when the partition has too few in-sync replicas.
  static constexpr size_t kMaxQueuedBytes = size_t{4} << 20;

  struct Batch {
    std::string bytes;
    WritePosition last = 0;   // The position of the last write in the batch.
    size_t record_count = 0;  // The number of records in `bytes`.
    Offset offset;            // The driver sets this field to the offset at which it expects the batch.
    // If these are not empty, they replace `bytes`. They have one element for each transactional write.
    std::vector<PartitionLog::TransactionalBatch> transactional;
    std::vector<WritePosition> positions;
  };

  // `parts` must outlive this object.
  WriteQueue(PartitionIndex partition, const ShardParts& parts) : partition_(partition), parts_(parts) {}

  // Queues `write` and returns kNone. Returns RECORD_LIST_TOO_LARGE if the write can never be appended, and
  // COORDINATOR_NOT_AVAILABLE if it is larger than 64 KiB and the queue is half full. Smaller writes are
  // queued even if full() is true, so the caller must check full() before it starts an operation. Positions
  // must increase.
  kafka::ErrorCode Push(Write write);
  // Removes as many of the oldest writes as fit into one batch, but at least one. The queue must not be
  // empty. Transactional writes are taken together with each other, but never with ordinary writes.
  Batch TakeBatch();
  void Clear();

  bool empty() const { return writes_.empty(); }
  bool full() const { return queued_bytes_ >= kMaxQueuedBytes; }

 private:
  struct QueuedWrite {
    Write write;
    size_t size;  // An upper bound on the size of the records in a batch.
  };

  bool FitsIntoABatch(const QueuedWrite& queued) const;
  std::string Encode(const std::vector<Record>& records, const TransactionalWrite* transaction) const;

  const PartitionIndex partition_;
  const ShardParts& parts_;
  std::deque<QueuedWrite> writes_;
  size_t queued_bytes_ = 0;                // The total size of `writes_`.
  env::MonotonicTime next_write_warning_;  // Refused writes are not logged before this time.
};

}  // namespace dohle::coordinator
