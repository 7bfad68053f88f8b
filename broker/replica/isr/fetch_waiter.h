// Notifies waiting fetches when records become readable in a partition. A listener is either a single long
// poll or a fetch session, which stays registered between its fetches.
//
// Requests own the listeners, and partitions hold weak references to them. Listeners are thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "lib/base/atomic_shared_ptr.h"
#include "lib/base/ids.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"

namespace dohle::replica {

// Identifies a follower that is fetching through a fetch session. Its requests omit the partitions in which
// nothing has changed, but each request still counts as a fetch of those partitions.
struct ActiveFollower {
  NodeId id = kNoNode;
  BrokerEpoch broker_epoch{-1};
  int64_t since_ms = 0;  // The monotonic time of the follower's latest fetch.
};

class FetchListener {
 public:
  virtual ~FetchListener() = default;
  // Reports that `bytes` more have become readable in one of the listener's partitions.
  virtual void AddReadable(int64_t bytes) = 0;
  // Reports a change that the request must see immediately, such as a new leader, a deletion or an error.
  virtual void Wake() = 0;
  // Returns true if the listener needs no more notifications, so that partitions may drop it.
  virtual bool finished() const = 0;
  // Returns true if the listener is reused for later fetches, so that it may already be registered.
  virtual bool is_persistent() const { return false; }
  // Returns the follower that owns this listener. Returns nothing for a consumer or for a single long poll.
  virtual std::optional<ActiveFollower> active_follower() const { return std::nullopt; }
};

// A single long poll, which waits until a number of bytes have become readable in all its partitions
// together.
class FetchWaiter : public FetchListener {
 public:
  // `bytes_missing` is the number of bytes to wait for. It must be positive.
  explicit FetchWaiter(int64_t bytes_missing)
      : bytes_missing_(bytes_missing), woken_(std::make_shared<env::OneShot<bool>>()) {}

  void AddReadable(int64_t bytes) override {
    if (bytes_missing_.fetch_sub(bytes, std::memory_order_acq_rel) <= bytes) Wake();
  }
  void Wake() override { woken_->Set(true); }
  bool finished() const override { return woken(); }
  bool woken() const { return woken_->settled(); }
  // Returns the signal behind Wake(), for components that do not know listeners.
  const std::shared_ptr<env::OneShot<bool>>& signal() const { return woken_; }

  // Waits until the waiter is woken or `timeout` has elapsed. It may be called only once.
  env::Task<void> WaitFor(absl::Duration timeout) { co_await woken_->WaitFor(timeout); }

 private:
  std::atomic<int64_t> bytes_missing_;
  const std::shared_ptr<env::OneShot<bool>> woken_;
};

// The listener of a fetch session. It stays registered with its partitions and forwards their notifications
// to the current fetch, so that a fetch does not have to visit idle partitions.
class SessionListener : public FetchListener {
 public:
  // `follower` is kNoNode for a consumer.
  explicit SessionListener(NodeId follower = kNoNode, BrokerEpoch broker_epoch = BrokerEpoch(-1))
      : follower_(follower), broker_epoch_(broker_epoch) {}

  // Starts the next fetch, whose `waiter` receives all later notifications. `waiter` may be null. The caller
  // should read its partitions after this call, so that it either sees each change or is notified of it.
  //
  // Returns false if finished() is true. The caller must then register a new listener with all partitions.
  [[nodiscard]] bool Begin(std::shared_ptr<FetchWaiter> waiter, int64_t now_ms);
  BrokerEpoch broker_epoch() const { return broker_epoch_; }

  void AddReadable(int64_t bytes) override;
  void Wake() override {
    if (const auto waiter = waiter_.load()) waiter->Wake();
  }
  // Returns true if a consumer has received very many notifications without fetching, which means that it has
  // probably died. The partitions then drop this listener. The fetch session may stay for hours, and every
  // append would otherwise notify it.
  bool finished() const override { return unconsumed_notifications_.load() >= kMaxUnconsumedNotifications; }
  bool is_persistent() const override { return true; }
  std::optional<ActiveFollower> active_follower() const override {
    if (follower_ == kNoNode) return std::nullopt;
    return ActiveFollower{follower_, broker_epoch_, last_fetch_ms_.load(std::memory_order_relaxed)};
  }

 private:
  static constexpr int kMaxUnconsumedNotifications = 10'000;

  const NodeId follower_;
  const BrokerEpoch broker_epoch_;
  std::atomic<int64_t> last_fetch_ms_{0};
  // The number of notifications since the last fetch that arrived while no request was waiting. The counter
  // is never reset once it has reached kMaxUnconsumedNotifications.
  std::atomic<int> unconsumed_notifications_{0};
  AtomicSharedPtr<FetchWaiter> waiter_;
};

// The listeners of one partition. This class is not thread-safe. It belongs to the partition's lane.
class FetchListeners {
 public:
  void Add(const std::shared_ptr<FetchListener>& listener);
  void Remove(const std::shared_ptr<FetchListener>& listener);
  // Returns the listeners that are still active. The caller notifies them after it has left the lane.
  std::vector<std::shared_ptr<FetchListener>> Live();
  // Returns the number of entries, including finished listeners that have not been pruned yet.
  size_t size() const { return listeners_.size(); }

 private:
  void Prune();

  std::vector<std::weak_ptr<FetchListener>> listeners_;
  // The size at which Add() prunes the list. It is twice the number of active listeners, so that pruning
  // takes amortized constant time.
  size_t prune_at_ = 8;
};

}  // namespace dohle::replica
