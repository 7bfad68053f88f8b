// The long polls that wait for the records of one share partition. A record goes to only one member, so a change wakes
// only the request that has waited longest. A request that leaves records behind must call WakeOne().
//
// The class is thread-safe. It listens to the partition for as long as it exists.
#pragma once

#include <algorithm>
#include <atomic>
#include <deque>
#include <memory>

#include "broker/replica/isr/fetch_waiter.h"
#include "lib/base/mutex.h"

namespace dohle::server {

class WaitingFetches final : public replica::FetchListener {
 public:
  using Signal = std::shared_ptr<env::OneShot<bool>>;

  // Returns a number that grows with every change. A request reads it before it looks for records.
  uint64_t changes() const { return changes_.load(); }

  // Queues a request, and returns true. Returns false if something has changed since changes() returned `seen`. The
  // request must then look again. It leaves the queue when anything sets its signal.
  //
  // `may_decline` must be true if the request may leave new records alone, because it waits for more bytes. A change
  // then also wakes the next request.
  bool Add(Signal signal, uint64_t seen, bool may_decline = false) {
    const MutexLock lock(mutex_);
    if (changes_.load() != seen) return false;
    if (queue_.size() >= prune_at_) {
      std::erase_if(queue_, [](const Request& queued) { return queued.signal->settled(); });
      prune_at_ = std::max(kMinPruneSize, 2 * queue_.size());
    }
    queue_.push_back({std::move(signal), may_decline});
    return true;
  }

  void WakeOne() { WakeWaiting(/*all=*/false); }

  // Reports that more records may be available.
  void AddReadable(int64_t /*bytes*/) override {
    ++changes_;
    WakeOne();
  }
  // Reports a change that concerns every request, such as a new leader.
  void Wake() override {
    ++changes_;
    WakeWaiting(/*all=*/true);
  }
  bool finished() const override { return false; }
  bool is_persistent() const override { return true; }

 private:
  struct Request {
    Signal signal;
    bool may_decline = false;
  };
  static constexpr size_t kMinPruneSize = 8;

  void WakeWaiting(bool all) {
    const MutexLock lock(mutex_);
    for (bool woken = false; !queue_.empty() && (all || !woken); queue_.pop_front())
      woken = queue_.front().signal->Set(true) && !queue_.front().may_decline;
  }

  std::atomic<uint64_t> changes_ = 0;
  Mutex mutex_;
  std::deque<Request> queue_ ABSL_GUARDED_BY(mutex_);
  size_t prune_at_ ABSL_GUARDED_BY(mutex_) = kMinPruneSize;
};

}  // namespace dohle::server
