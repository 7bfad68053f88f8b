// The state that healing keeps between reconcile passes: how long each broker has been fenced or has had
// unusable claims, and when it was last restarted. The state is only in memory, so all timers start again
// when the operator restarts.
//
// Use one HealingTracker for each Cluster. It is not thread-safe and must be used on one executor.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "operator/reconcile/decide/healing/heal_plan.h"

namespace dohle::reconcile {

class HealingTracker {
 public:
  // If two observations are further apart than this, the timer of a fenced broker starts again.
  static constexpr int64_t kGapMs = 45'000;
  // The minimum time between two restarts of a broker. It doubles with each restart, up to kMaxBackOffMs.
  static constexpr int64_t kFirstBackOffMs = 60'000;
  static constexpr int64_t kMaxBackOffMs = 30 * 60'000;
  // The back-off is reset when a broker has needed no restart for this long.
  static constexpr int64_t kBackOffResetMs = 60 * 60'000;
  // A broker with a bad sector can start normally, and exit only when it reads that sector again. If the same
  // claims fail again within this time after such an exit, HealNode::unusable_ms keeps counting from the
  // first failure instead of starting at zero.
  static constexpr int64_t kRelapseMs = 24 * 60 * 60'000;

  // Records an observation and sets unusable_ms, fenced_ms, hang_restarts and back_off_ms for all brokers in
  // `input`. `now_ms` may come from any monotonic clock.
  void Observe(int64_t now_ms, HealingInput* input);
  // Records the restarts that `plan` is about to perform. A restart only counts once the next observation
  // shows that the Pod was deleted.
  void RecordPlan(const HealPlan& plan);

 private:
  struct Broker {
    std::string pod_uid;
    int64_t restarts = 0;  // The restart count of the container.
    int64_t fenced_since_ms = -1, fenced_seen_ms = -1;
    std::string unusable;  // The UIDs of the claims that are unusable, or that may fail again.
    int64_t unusable_since_ms = -1, unusable_seen_ms = -1;
    bool restarting = false;  // True if the operator is about to restart this Pod.
    int32_t hang_restarts = 0;
    int64_t last_hang_restart_ms = 0;
  };
  std::map<NodeId, Broker> brokers_;
};

}  // namespace dohle::reconcile
