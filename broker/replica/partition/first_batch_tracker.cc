#include "broker/replica/partition/first_batch_tracker.h"

#include <algorithm>

namespace dohle::replica {
namespace {

constexpr size_t kMaxProducers = 1024;

}  // namespace

bool FirstBatchTracker::ShouldWaitForEarlierBatch(ProducerId producer, int64_t now_ms) {
  const auto found = std::ranges::find(awaited_, producer, &Awaited::producer);
  if (found == awaited_.end()) {
    if (awaited_.size() == kMaxProducers) {
      // An entry is not evicted before its wait is over, because the wait would restart with the producer's
      // next retry.
      if (now_ms - awaited_.front().since_ms < kMaxWaitMs) return false;
      awaited_.erase(awaited_.begin());
    }
    awaited_.push_back({producer, now_ms});
    return true;
  }
  // An entry stays after its wait is over, so that the producer does not have to wait a second time.
  return now_ms - found->since_ms < kMaxWaitMs;
}

}  // namespace dohle::replica
