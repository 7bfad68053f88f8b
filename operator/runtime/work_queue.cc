#include "operator/runtime/work_queue.h"

#include <utility>

#include "lib/base/check.h"

namespace dohle::runtime {

WorkQueue::WorkQueue(env::Executor& executor, env::Random& random, Backoff backoff)
    : executor_(executor), random_(random), backoff_(backoff) {}

WorkQueue::~WorkQueue() {
  for (const auto& [name, timer] : timers_) executor_.Cancel(timer.id);
}

void WorkQueue::Add(const Name& name) {
  if (stopped_ || !waiting_.insert(name).second) return;
  if (working_.contains(name)) return;  // Done() will queue the name.
  MakeReady(name);
}

void WorkQueue::MakeReady(const Name& name) {
  namespaces_[name.ns].ready.push_back(name);
  ++depth_;
  OfferTurn(name.ns);
}

void WorkQueue::OfferTurn(const std::string& ns) {
  Namespace& space = namespaces_.at(ns);
  if (space.has_turn || space.ready.empty() || space.working >= workers_per_namespace_) return;
  space.has_turn = true;
  turns_.push_back(ns);
  WakeOne();
}

void WorkQueue::AddAfter(const Name& name, absl::Duration delay) {
  if (stopped_) return;
  if (delay <= absl::ZeroDuration()) return Add(name);
  const env::MonotonicTime due = executor_.clock().Now() + delay;
  if (const auto it = timers_.find(name); it != timers_.end()) {
    if (it->second.due <= due) return;
    executor_.Cancel(it->second.id);
    timers_.erase(it);
  }
  const env::TimerId id = executor_.RunAfter(delay, [this, name] {
    timers_.erase(name);
    Add(name);
  });
  timers_.emplace(name, Timer{id, due});
}

absl::Duration WorkQueue::AddAfterFailure(const Name& name) {
  const absl::Duration delay = backoff_.JitteredDelay(failures_[name]++, random_.Next());
  AddAfter(name, delay);
  return delay;
}

void WorkQueue::Forget(const Name& name) { failures_.erase(name); }

env::Task<std::optional<WorkQueue::Name>> WorkQueue::Next() {
  while (!stopped_ && turns_.empty()) {
    auto woken = std::make_shared<env::OneShot<bool>>();
    idle_.push_back(woken);
    co_await woken->WaitForever();
  }
  if (stopped_) co_return std::nullopt;
  Namespace& space = namespaces_.at(turns_.front());
  turns_.pop_front();
  DOHLE_CHECK(space.has_turn && !space.ready.empty());
  Name name = std::move(space.ready.front());
  space.ready.pop_front();
  space.has_turn = false;
  ++space.working;
  --depth_;
  waiting_.erase(name);
  working_.insert(name);
  OfferTurn(name.ns);
  co_return name;
}

void WorkQueue::Done(const Name& name) {
  if (working_.erase(name) == 0 || stopped_) return;
  Namespace& space = namespaces_.at(name.ns);
  --space.working;
  if (waiting_.contains(name)) return MakeReady(name);
  OfferTurn(name.ns);
  if (space.working == 0 && space.ready.empty()) namespaces_.erase(name.ns);
}

void WorkQueue::WakeOne() {
  if (idle_.empty()) return;
  const auto woken = std::move(idle_.front());
  idle_.pop_front();
  woken->Set(true);
}

void WorkQueue::Stop() {
  stopped_ = true;
  for (const auto& [name, timer] : timers_) executor_.Cancel(timer.id);
  timers_.clear();
  namespaces_.clear();
  turns_.clear();
  depth_ = 0;
  while (!idle_.empty()) WakeOne();
}

}  // namespace dohle::runtime
