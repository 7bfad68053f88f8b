// Tracks the requests that wait for an offset of a partition, and notifies waiting requests.
//
// The types belong to the partition's lane. A request is notified after the lane has been left, on any
// thread, and it resumes on its own executor.
#pragma once

#include <algorithm>
#include <deque>
#include <memory>
#include <vector>

#include "broker/replica/isr/fetch_waiter.h"
#include "lib/env/lane.h"

namespace dohle::replica {

enum class CommitOutcome : uint8_t {
  kCommitted,
  // The records are committed, but fewer replicas than min.insync.replicas are in sync.
  kNotEnoughReplicas,
  kLost,  // This broker is no longer the leader, or the log was removed or is offline.
};

struct CommitWaiter {
  Offset end;  // The exclusive end of the offsets to wait for.
  std::shared_ptr<env::OneShot<CommitOutcome>> outcome = std::make_shared<env::OneShot<CommitOutcome>>();
};

class CommitWaiters {
 public:
  bool empty() const { return waiters_ == nullptr || waiters_->empty(); }
  // Inserts `waiter` in the order of the end offsets. The position is nearly always at the back.
  void Add(CommitWaiter waiter) {
    if (waiters_ == nullptr) waiters_ = std::make_unique<std::deque<CommitWaiter>>();
    const auto place = std::ranges::upper_bound(*waiters_, waiter.end, {}, &CommitWaiter::end);
    waiters_->insert(place, std::move(waiter));
  }
  // Removes a waiter that has timed out.
  void Remove(const CommitWaiter& waiter) {
    if (empty()) return;
    std::erase_if(*waiters_, [&](const CommitWaiter& one) { return one.outcome == waiter.outcome; });
  }
  // Removes and returns the waiters whose end offsets are at most `end`.
  std::vector<CommitWaiter> TakeUpTo(Offset end) {
    std::vector<CommitWaiter> done;
    for (; !empty() && waiters_->front().end <= end; waiters_->pop_front()) {
      done.push_back(std::move(waiters_->front()));
    }
    return done;
  }

 private:
  // The first waiter creates the queue, because even an empty deque allocates more than 500 bytes.
  std::unique_ptr<std::deque<CommitWaiter>> waiters_;
};

// The notifications that an operation collects while it is in the lane.
struct Notifications {
  std::vector<std::shared_ptr<FetchListener>> consumers;
  int64_t readable_bytes = 0;  // The number of bytes that have become readable for `consumers`.
  std::vector<std::shared_ptr<FetchListener>> followers;
  int64_t appended_bytes = 0;  // The number of bytes that have become readable for `followers`.
  std::vector<std::shared_ptr<FetchListener>> to_wake;  // The listeners to wake immediately.
  std::vector<CommitWaiter> committed;
  CommitOutcome outcome = CommitOutcome::kCommitted;  // The result for the waiters in `committed`.
  std::vector<CommitWaiter> deleted;  // The DeleteRecords requests that all live replicas have applied.
  std::vector<CommitWaiter> lost;     // The requests that fail with CommitOutcome::kLost.
};

// Leaves the lane, and then delivers `notifications`.
inline void LeaveAndNotify(env::LaneGuard& in_lane, Notifications&& notifications) {
  in_lane.Leave();
  for (const auto& consumer : notifications.consumers) consumer->AddReadable(notifications.readable_bytes);
  for (const auto& follower : notifications.followers) follower->AddReadable(notifications.appended_bytes);
  for (const auto& listener : notifications.to_wake) listener->Wake();
  for (const CommitWaiter& waiter : notifications.committed) waiter.outcome->Set(notifications.outcome);
  for (const CommitWaiter& waiter : notifications.deleted) waiter.outcome->Set(CommitOutcome::kCommitted);
  for (const CommitWaiter& waiter : notifications.lost) waiter.outcome->Set(CommitOutcome::kLost);
}

}  // namespace dohle::replica
