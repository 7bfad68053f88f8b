// Verifies the batches of a replica on I/O threads and records damage in the replica's DamageTracker.
//
// The lane of the partition is held only at the start and at the end of a segment, and never while batches
// are read. The functions may be called from any executor, outside of all lanes.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "broker/replica/partition/io_throttle.h"
#include "broker/replica/partition/partition.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/task.h"

namespace dohle::replica {

struct VerificationOptions {
  Offset from{0};
  // The verification ends when it has read about this many bytes from `from` onwards, or at the current end
  // of the log.
  uint64_t max_bytes = UINT64_MAX;
  bool check_indexes = false;      // Also verifies and rebuilds the indexes of closed segments.
  IoThrottle* throttle = nullptr;  // May be null. A stopped throttle ends the verification.
  std::atomic<uint64_t>* verified_bytes = nullptr;  // May be null. It is increased after every step.
  // If `resume_at` is not null, the verification pauses at the first segment boundary after `slice_bytes`,
  // and stores the offset at which the next call should continue. It stores nothing if it has reached the
  // end. Segments are not divided, because indexes can only be checked against a whole segment.
  uint64_t slice_bytes = UINT64_MAX;
  std::optional<Offset>* resume_at = nullptr;
};

// Verifies a part of the log. Damage is not an error. Returns kFailedPrecondition if the replica was removed,
// kCancelled if the throttle was stopped, and otherwise the errors of the file system.
env::Task<Status> VerifyLog(Partition& partition, env::BlockingPool& pool, VerificationOptions options);

// Verifies the `max_bytes` at `from` for a caller that is about to load them. Returns kUnavailable while the
// replica has damage that may still be repaired. If the damage cannot be repaired, it returns OK, and the
// caller has to handle the invalid batches.
env::Task<Status> VerifyBeforeLoading(Partition& partition, env::BlockingPool& pool, Offset from,
                                      uint64_t max_bytes);

}  // namespace dohle::replica
