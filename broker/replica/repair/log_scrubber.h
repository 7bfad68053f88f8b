// Reads all logs of the broker in the background and verifies their batches and indexes.
//
// Fetches are served with sendfile, so the broker would otherwise never notice that an old record has
// decayed. Damage is recorded in the replica's DamageTracker, and ReplicaRepairer then repairs it.
#pragma once

#include <atomic>
#include <cstdint>

#include "broker/replica/partition/io_throttle.h"
#include "broker/replica/partition/partition_registry.h"
#include "lib/env/env.h"
#include "lib/env/task.h"

namespace dohle::replica {

// One coroutine at a time calls ScrubAll(), and one calls FindKeys(). All other methods may be called from any
// thread.
class LogScrubber {
 public:
  // `env` and `partitions` must outlive the scrubber. `rate` is dohle.log.scrub.bytes.per.second.
  LogScrubber(env::Env& env, const PartitionRegistry& partitions, IoThrottle::Rate rate);

  // Verifies every replica once, up to the log end offset that it has when its verification starts. Does
  // nothing if the rate is zero.
  env::Task<void> ScrubAll();

  // Scans the partitions that this broker leads for records with keys, unless it is already known whether
  // they have any (see KeyTracker). The scan runs at four times the scrub rate, because a request to add
  // partitions may be waiting for the result. Does nothing if the rate is zero.
  env::Task<void> FindKeys();

  // Makes the current pass and all later ones return soon.
  void Stop() {
    throttle_.Stop();
    key_throttle_.Stop();
  }

  uint64_t verified_bytes() const { return verified_bytes_; }
  uint64_t completed_passes() const { return completed_passes_; }

 private:
  env::Env& env_;
  const PartitionRegistry& partitions_;
  IoThrottle throttle_;
  IoThrottle key_throttle_;
  std::atomic<uint64_t> verified_bytes_{0};
  std::atomic<uint64_t> completed_passes_{0};
};

}  // namespace dohle::replica
