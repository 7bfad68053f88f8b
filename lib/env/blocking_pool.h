// BlockingPool runs work that would stall an event loop on I/O threads. Examples are fsync, reads that miss
// the page cache, log recovery and file deletion.
//
//   Status synced = co_await RunBlocking<Status>(pool, [&] { return file->Sync(); });
//
// In a simulation, the work runs on a simulated executor after a simulated delay.
#pragma once

#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"

namespace dohle::env {

class BlockingPool {
 public:
  virtual ~BlockingPool() = default;
  // Runs `work` on one of the pool's threads. Submitted functions may run in any order. This method is
  // thread-safe.
  virtual void Submit(absl::AnyInvocable<void()> work) = 0;
  // Returns the pool called `name`, whose work never waits for a thread of another pool. The first call creates it
  // with a limit of `max_threads`. This pool owns and stops it. This method is thread-safe. A simulated pool has
  // no limit, so it returns itself.
  virtual BlockingPool& Dedicated(const std::string& /*name*/, int /*max_threads*/) { return *this; }
};

// Runs `work` on `pool` and returns its result. The caller resumes on its own executor.
template <typename T>
Task<T> RunBlocking(BlockingPool& pool, absl::AnyInvocable<T()> work) {
  auto done = std::make_shared<OneShot<T>>();
  pool.Submit([done, work = std::move(work)]() mutable { done->Set(work()); });
  auto result = co_await done->WaitForever();
  co_return std::move(*result);
}

}  // namespace dohle::env
