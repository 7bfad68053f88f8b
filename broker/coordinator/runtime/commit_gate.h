// CommitGate pauses all coordinators of a broker while the backup samples the logs. As long as it is closed,
// no shard learns the result of an append. No write is then acknowledged, and no decision sends its markers.
// Requests that depend on no write are still served. The class is thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>

#include "lib/base/atomic_shared_ptr.h"
#include "lib/env/clock.h"
#include "lib/env/stop_signal.h"

namespace dohle::coordinator {

class CommitGate {
 public:
  // `clock` must outlive this object.
  explicit CommitGate(const env::Clock& clock) : clock_(clock) {}

  // Closes the gate, which must be open, until `expiry` or the next call of Open().
  // Calls of this method and Open() must not overlap.
  void CloseUntil(env::MonotonicTime expiry) {
    opened_.store(std::make_shared<env::StopSignal>());
    expiry_.store(expiry);
  }
  void Open() {
    expiry_.store(kOpen);
    opened_.load()->Stop();
  }

  bool closed() const {
    const env::MonotonicTime expiry = expiry_.load();
    return expiry != kOpen && clock_.Now() < expiry;
  }
  // Waits for the end of the current pause. Another pause may be in effect when the caller resumes.
  env::Task<void> Wait() const {
    const std::shared_ptr<env::StopSignal> opened = opened_.load();
    const env::MonotonicTime expiry = expiry_.load();
    if (expiry != kOpen) co_await opened->SleepFor(std::max(expiry - clock_.Now(), absl::ZeroDuration()));
  }

 private:
  static constexpr env::MonotonicTime kOpen{};

  const env::Clock& clock_;
  std::atomic<env::MonotonicTime> expiry_{kOpen};
  AtomicSharedPtr<env::StopSignal> opened_{std::make_shared<env::StopSignal>()};
};

}  // namespace dohle::coordinator
