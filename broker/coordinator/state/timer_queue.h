// TimerQueue orders the deadlines of a shard. It has no clock: the owner asks for the next deadline and
// passes in the current time. Postponing a deadline, which every heartbeat does, costs one hash lookup. This
// class is not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <queue>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "lib/env/clock.h"

namespace dohle::coordinator {

// Names the owner of a timer. The owner recognizes the timer's purpose by its TimerId.
struct Timer {
  std::string group;
  std::string member;  // Only for the timers of a member.
};

using TimerId = uint64_t;
inline constexpr TimerId kNoTimer = 0;

class TimerQueue {
 public:
  TimerId Schedule(env::MonotonicTime deadline, Timer timer);
  // These methods reschedule or cancel a timer. They do nothing if it has fired, is cancelled or is kNoTimer.
  void Move(TimerId id, env::MonotonicTime deadline);
  void Cancel(TimerId id);
  bool IsArmed(TimerId id) const { return timers_.contains(id); }

  // Returns the time at which PopDue() should be called next, or MonotonicTime::Max() if the queue is empty.
  // The time may be too early, because it can belong to a timer that was postponed or cancelled.
  env::MonotonicTime Next() const;
  struct Due {
    TimerId id;
    Timer timer;
  };
  // Removes and returns the next timer that is due at `now`, or nullopt if there is none.
  std::optional<Due> PopDue(env::MonotonicTime now);

 private:
  struct Armed {
    Timer timer;
    env::MonotonicTime deadline;
    env::MonotonicTime slot_at;  // The time of the timer's valid slot. Its other slots are stale.
  };
  struct Slot {
    env::MonotonicTime at;
    TimerId id;
    friend bool operator>(const Slot& a, const Slot& b) { return a.at != b.at ? a.at > b.at : a.id > b.id; }
  };

  // Rebuilds `slots_` if most of its entries belong to timers that were cancelled or moved.
  void DropStaleSlots();

  TimerId last_id_ = kNoTimer;
  absl::flat_hash_map<TimerId, Armed> timers_;
  // Each timer has a slot at or before its deadline. A postponed timer is reinserted when its slot is popped.
  std::priority_queue<Slot, std::vector<Slot>, std::greater<>> slots_;
};

}  // namespace dohle::coordinator
