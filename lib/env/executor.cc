#include "lib/env/executor.h"

#include "lib/base/check.h"

namespace dohle::env {
namespace {
thread_local Executor* t_current = nullptr;
}  // namespace

void SpawnedTask::Unlink() {
  if (previous_ != nullptr) previous_->next_ = next_;
  if (next_ != nullptr) next_->previous_ = previous_;
  previous_ = nullptr;
  next_ = nullptr;
}

Executor::~Executor() { DOHLE_CHECK(spawned_tasks_.next_ == nullptr); }

Executor* Executor::Current() { return t_current; }
void Executor::SetCurrent(Executor* executor) { t_current = executor; }

void Executor::Adopt(SpawnedTask& spawned, std::coroutine_handle<> root) {
  spawned.root_ = root;
  spawned.previous_ = &spawned_tasks_;
  spawned.next_ = spawned_tasks_.next_;
  if (spawned.next_ != nullptr) spawned.next_->previous_ = &spawned;
  spawned_tasks_.next_ = &spawned;
}

void Executor::DestroySpawnedTasks() {
  while (spawned_tasks_.next_ != nullptr) spawned_tasks_.next_->root_.destroy();
}

}  // namespace dohle::env
