// Tracks the requests that wait until a partition's records are committed up to an offset.
//
// CommitWaiters belongs to the partition's lane. The partition notifies a waiter after it has left the lane,
// on any thread, and the waiter resumes on its own executor.
#pragma once

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "lib/base/ids.h"
#include "lib/env/one_shot.h"

namespace dohle::replica {

enum class CommitOutcome : uint8_t {
  kCommitted,
  // The records are committed, but fewer replicas than min.insync.replicas are in sync.
  kNotEnoughReplicas,
  kLost,  // This broker is no longer the leader, or the log was removed or is offline.
};

struct CommitWaiter {
  Offset end;  // The exclusive end of the offsets to wait for.
  std::shared_ptr<env::OneShot<CommitOutcome>> told = std::make_shared<env::OneShot<CommitOutcome>>();
};

class CommitWaiters {
 public:
  bool empty() const { return waiters_.empty(); }
  // Inserts `waiter` in the order of the end offsets. The position is nearly always at the back.
  void Add(CommitWaiter waiter) {
    const auto place = std::upper_bound(waiters_.begin(), waiters_.end(), waiter.end,
                                        [](Offset end, const CommitWaiter& one) { return end < one.end; });
    waiters_.insert(place, std::move(waiter));
  }
  // Removes a waiter that has timed out.
  void Remove(const CommitWaiter& waiter) {
    std::erase_if(waiters_, [&](const CommitWaiter& one) { return one.told == waiter.told; });
  }
  // Removes and returns the waiters whose end offsets are at most `end`.
  std::vector<CommitWaiter> TakeUpTo(Offset end) {
    std::vector<CommitWaiter> done;
    for (; !waiters_.empty() && waiters_.front().end <= end; waiters_.pop_front()) {
      done.push_back(std::move(waiters_.front()));
    }
    return done;
  }
  std::vector<CommitWaiter> TakeAll() {
    std::vector<CommitWaiter> all(std::make_move_iterator(waiters_.begin()),
                                  std::make_move_iterator(waiters_.end()));
    waiters_.clear();
    return all;
  }

 private:
  std::deque<CommitWaiter> waiters_;
};

}  // namespace dohle::replica
