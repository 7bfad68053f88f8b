// Remembers the idempotent producers whose last batch was rejected for a temporary reason, such as a full
// disk, too few in-sync replicas or a leader change.
//
// The producer's later batches may already be in flight, and they are now out of order. An
// OUT_OF_ORDER_SEQUENCE_NUMBER error would make librdkafka start a new producer epoch and resend its
// unacknowledged batches for other partitions, which duplicates them (confluentinc/librdkafka#4953). The
// later batches therefore receive the same error as the first one, so that the client retries all of them in
// order.
//
// The later batches are also rejected if the log does not know the producer and would therefore accept them.
// If the log accepted a later batch, every retry of the first batch would be out of order.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/storage/log.h"

namespace dohle::replica {

struct ProducerSequence {
  ProducerId producer = kNoProducerId;
  ProducerEpoch epoch;
  int32_t base_sequence = 0;
};

// Returns the producer and sequence number of the first batch if it comes from an idempotent producer. A
// client sends only one batch for each partition in a request.
std::optional<ProducerSequence> SequenceOf(std::span<const char> batches);

// Returns true if `batch` has the same producer epoch as the last batch in `known`, and sequence numbers are
// missing between the two.
bool LeavesGap(const storage::ProducerEntry& known, const ProducerSequence& batch);

// Handles `batches` whose sequence numbers leave a gap. If a reported data loss explains the gap, the
// function lets `log` accept a retry of `batches`, and returns true. The producer cannot resend lost batches
// that were already acknowledged, and OUT_OF_ORDER_SEQUENCE_NUMBER would be fatal for librdkafka.
//
// Returns false for a transactional producer, whose transaction must not commit without the lost records.
// `has_loss_since` is called with the leader epoch of the producer's last batch in the log.
bool AllowGapAfterLoss(storage::Log& log, std::span<const char> batches,
                       absl::FunctionRef<bool(LeaderEpoch)> has_loss_since);

// This class is not thread-safe. It belongs to the lane of its partition.
class RejectedProducers {
 public:
  // Returns the final result of an append of `batches`. It remembers a failure for the producer's next
  // batches, and replaces an out-of-order rejection with the remembered failure.
  StatusOr<storage::AppendResult> OnAppend(std::span<const char> batches,
                                           StatusOr<storage::AppendResult> appended);

  // Records that `batch` was rejected with the error `cause`. If too many producers are tracked, the oldest
  // one is forgotten.
  void RecordRejection(const ProducerSequence& batch, Status cause);
  // Forgets the producer, because one of its batches was accepted.
  void Forget(ProducerId producer);
  // Returns the error to use for an out-of-order batch of `producer`. Returns OK if no earlier batch was
  // rejected. Each recorded error is returned at most four times, because a producer has at most five
  // requests in flight (max.in.flight.requests.per.connection).
  Status TakeError(ProducerId producer);
  // Does the same as TakeError() for a batch from a producer that the log does not know. It also returns OK
  // unless a rejected batch precedes `batch` in the same producer epoch.
  Status TakeErrorBefore(const ProducerSequence& batch);

  bool empty() const { return rejections_.empty(); }
  size_t size() const { return rejections_.size(); }

 private:
  struct Rejection {
    ProducerSequence first;  // The earliest rejected batch of the producer's current epoch.
    Status cause;
    int left = 0;  // The number of later batches that may still receive `cause`.
  };
  std::vector<Rejection>::iterator Find(ProducerId producer);

  std::vector<Rejection> rejections_;  // The oldest entry comes first.
};

}  // namespace dohle::replica
