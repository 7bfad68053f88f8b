// The timestamps in a Pod or a claim come from the clocks of the API server, the kubelets and other controllers, which
// may differ from the operator's clock. The operator's cache therefore replaces each of them with the time at which the
// operator first saw it. All other code can then compare these times with each other and with Clock::WallTimeMs().
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "lib/env/clock.h"
#include "operator/reconcile/observe/state/live_objects.h"

namespace dohle::reconcile {

// One version of a cached object. It is not thread-safe, even through const methods.
class TimedObject {
 public:
  // `previous` is the cached object with the same name, or null. `at_start` must be true if the object may
  // have existed before the operator started. The operator has then not seen when the timestamps were
  // written, so it uses CertainAgeMs() to estimate their age.
  TimedObject(OwnedObject object, const TimedObject* previous, bool at_start, const env::Clock& clock);

  // Returns the object with its timestamps converted to the wall clock of `clock`. That covers the creation
  // time, the deletion time, which is the end of the grace period, and all times in the status. If the wall
  // clock jumps, the timestamps move with it, so their ages stay correct.
  const std::shared_ptr<const OwnedObject>& Get(const env::Clock& clock) const;

  k8s::ObjectMeta meta;  // It has the original times.

 private:
  struct Sighting {
    int64_t written_ms = 0;
    int64_t monotonic_ms = 0;
  };

  // Replaces `object_` with a copy whose times are on the wall clock that starts at `origin_ms`.
  void Convert(int64_t origin_ms) const;

  std::map<std::string, Sighting> times_;  // The key is the path of the field.
  mutable std::shared_ptr<const OwnedObject> object_;
  mutable int64_t origin_ms_ = 0;  // The wall-clock time at which the monotonic clock was zero.
};

}  // namespace dohle::reconcile
