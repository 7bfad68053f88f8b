#include "broker/server/api/fair_worker_pool.h"
#include "lib/base/check.h"

#include <utility>

namespace dohle::server {

FairWorkerPool::Turn FairWorkerPool::AcquireSlot(const std::string& address) {
  if (free_slots_ > 0) {
    --free_slots_;
    return nullptr;
  }
  std::deque<Turn>& queue = waiting_[address];
  if (queue.empty()) rotation_.push_back(address);
  return queue.emplace_back(std::make_shared<env::OneShot<bool>>());
}

FairWorkerPool::Turn FairWorkerPool::ReleaseSlot() {
  if (rotation_.empty()) {
    ++free_slots_;
    return nullptr;
  }
  DOHLE_CHECK(free_slots_ == 0 && rotation_.size() == waiting_.size());
  const auto next = waiting_.find(rotation_.front());
  rotation_.pop_front();
  Turn turn = std::move(next->second.front());
  next->second.pop_front();
  if (next->second.empty()) {
    waiting_.erase(next);
  } else {
    rotation_.push_back(next->first);
  }
  return turn;
}

env::Task<void> FairWorkerPool::Run(std::string address, absl::FunctionRef<void()> job) {
  Turn turn;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    turn = AcquireSlot(address);
  }
  if (turn != nullptr) co_await turn->WaitForever();
  auto run = [job] {
    job();
    return true;
  };
  co_await env::RunBlocking<bool>(threads_, run);
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    turn = ReleaseSlot();
  }
  if (turn != nullptr) turn->Set(true);
}

}  // namespace dohle::server
