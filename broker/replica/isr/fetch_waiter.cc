#include "broker/replica/isr/fetch_waiter.h"

#include <algorithm>

namespace dohle::replica {
namespace {

bool Is(const std::weak_ptr<FetchListener>& weak, const std::shared_ptr<FetchListener>& listener) {
  return !weak.owner_before(listener) && !listener.owner_before(weak);
}

}  // namespace

bool SessionListener::Begin(std::shared_ptr<FetchWaiter> waiter, int64_t now_ms) {
  int count = unconsumed_notifications_.load();
  do {
    if (count >= kMaxUnconsumedNotifications) return false;
  } while (!unconsumed_notifications_.compare_exchange_weak(count, 0));
  last_fetch_ms_.store(now_ms, std::memory_order_relaxed);
  waiter_.store(std::move(waiter));
  return true;
}

void SessionListener::AddReadable(int64_t bytes) {
  const auto waiter = waiter_.load();
  if (waiter != nullptr && !waiter->finished()) return waiter->AddReadable(bytes);
  // A follower's listener never expires, because the follower will return and would have to register with
  // thousands of idle partitions again.
  if (follower_ == kNoNode && unconsumed_notifications_.load() < kMaxUnconsumedNotifications)
    ++unconsumed_notifications_;
}

void FetchListeners::Prune() {
  std::erase_if(listeners_, [](const std::weak_ptr<FetchListener>& weak) {
    const auto listener = weak.lock();
    return listener == nullptr || listener->finished();
  });
  if (listeners_.empty()) listeners_.shrink_to_fit();
  prune_at_ = std::max<size_t>(8, listeners_.size() * 2);
}

void FetchListeners::Add(const std::shared_ptr<FetchListener>& listener) {
  const bool listens =
      listener->is_persistent() &&
      std::any_of(listeners_.begin(), listeners_.end(), [&](const auto& weak) { return Is(weak, listener); });
  if (listens) return;
  if (listeners_.size() >= prune_at_) Prune();
  listeners_.push_back(listener);
}

void FetchListeners::Remove(const std::shared_ptr<FetchListener>& listener) {
  std::erase_if(listeners_, [&](const auto& weak) { return Is(weak, listener); });
}

std::vector<std::shared_ptr<FetchListener>> FetchListeners::Live() {
  std::vector<std::shared_ptr<FetchListener>> live;
  if (listeners_.empty()) return live;
  Prune();
  live.reserve(listeners_.size());
  for (const auto& weak : listeners_) {
    if (auto listener = weak.lock()) live.push_back(std::move(listener));
  }
  return live;
}

}  // namespace dohle::replica
