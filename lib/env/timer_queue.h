// TimerQueue holds the pending timers of the real and the simulated executor. It is a binary heap that
// supports removal. Long polls add one timer per request and cancel nearly all of them, so a cancelled timer
// is removed immediately. The class is not thread-safe.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"

namespace dohle::env {

class TimerQueue {
 public:
  TimerId Add(MonotonicTime when, absl::AnyInvocable<void()>&& work);
  // Removes a timer. Does nothing if the timer was already taken or cancelled.
  void Cancel(TimerId timer);

  bool empty() const { return heap_.empty(); }
  // Returns the time of the earliest timer, or Max() if the queue is empty.
  MonotonicTime Next() const { return heap_.empty() ? MonotonicTime::Max() : heap_.front().when; }
  // Removes the earliest timer and returns its function. Timers with the same time are returned in the order
  // in which they were added. The queue must not be empty.
  absl::AnyInvocable<void()> Take();
  // Discards all timers without running them.
  void Clear();

 private:
  struct Node {
    MonotonicTime when;
    uint64_t sequence;
    uint32_t slot;
  };
  struct Slot {
    absl::AnyInvocable<void()> work;
    uint32_t generation = 1;
    uint32_t place = 0;  // The index in heap_.
  };
  static bool Before(const Node& a, const Node& b);
  void Place(uint32_t place, const Node& node);
  void Up(uint32_t place);
  void Down(uint32_t place);
  absl::AnyInvocable<void()> Erase(uint32_t place);

  std::vector<Node> heap_;
  std::vector<Slot> slots_;
  std::vector<uint32_t> free_slots_;
  uint64_t sequence_ = 0;
};

}  // namespace dohle::env
