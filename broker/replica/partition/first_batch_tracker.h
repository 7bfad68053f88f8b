// Protects idempotent producers from losing their first batch in a leader change.
//
// A producer's first batch for a partition may be lost with the previous leader, or rejected by another
// broker, while a later batch reaches the new leader. A log accepts any sequence number from an unknown
// producer, because that producer's state may have expired. librdkafka concludes from the success of the
// later batch that the first one was written too, and reports lost records as delivered
// (confluentinc/confluent-kafka-go#921). The new leader therefore rejects the later batch for a limited time,
// so that the first one can arrive.
#pragma once

#include <cstdint>
#include <vector>

#include "lib/base/ids.h"

namespace dohle::replica {

// This class is not thread-safe. It belongs to the lane of its partition. Times are monotonic milliseconds.
class FirstBatchTracker {
 public:
  // The maximum wait for a producer's first batch, measured from the arrival of a later batch.
  static constexpr int64_t kMaxWaitMs = 5000;
  // The period after a leader change in which producers may still retry requests that the previous leader did
  // not respond to. The partition uses this class only during that period.
  static constexpr int64_t kLeaderChangeWindowMs = 120'000;

  // Handles a batch from an unknown producer whose sequence number is not 0. Returns true if an earlier
  // batch may still arrive, in which case the caller should reject this one. The number of tracked producers
  // is limited, and the result is false for producers beyond the limit.
  bool ShouldWaitForEarlierBatch(ProducerId producer, int64_t now_ms);

 private:
  struct Awaited {
    ProducerId producer;
    int64_t since_ms = 0;
  };
  std::vector<Awaited> awaited_;  // The oldest entry comes first.
};

}  // namespace dohle::replica
