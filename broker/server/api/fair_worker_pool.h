// Runs processor-intensive jobs outside the event loops, and shares the threads fairly between clients.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/lane.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"

namespace dohle::server {

// The jobs run on the I/O threads, but occupy only a limited number of them, so that syncs and reads are not
// starved. Addresses that have waiting jobs take turns, and the jobs of one address start in their order of
// arrival. A connection submits one job at a time, so the connections of an address take turns as well.
//
// This class is thread-safe.
class FairWorkerPool {
 public:
  // At most `max_running` (> 0) jobs run at the same time. `threads` must outlive this object.
  FairWorkerPool(env::BlockingPool& threads, int max_running) : threads_(threads), free_slots_(max_running) {}

  // Runs `job` for the client at `address`, and returns when it has ended. The caller must not be in a lane,
  // and must keep the callable alive until then.
  env::Task<void> Run(std::string address, absl::FunctionRef<void()> job);

 private:
  using Turn = std::shared_ptr<env::OneShot<bool>>;

  // Takes a free slot and returns null, or returns a signal that is set when a slot becomes free.
  Turn AcquireSlot(const std::string& address);
  // Frees a slot and returns null, or returns the signal of the job that takes over the slot.
  Turn ReleaseSlot();

  env::BlockingPool& threads_;
  env::Lane lane_;  // The lane guards the following members.
  int free_slots_;
  std::map<std::string, std::deque<Turn>> waiting_;
  std::deque<std::string> rotation_;  // The keys of `waiting_`, in round-robin order.
};

}  // namespace dohle::server
