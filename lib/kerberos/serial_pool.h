// SerialPool runs work in order on at most one thread of another pool. The I/O threads also serve the disks,
// so neither a flood of logins nor a silent KDC may occupy all of them.
//
// The class is thread-safe. Work that is queued still runs after the object has been destroyed.
#pragma once

#include <deque>
#include <memory>
#include <mutex>

#include "lib/env/blocking_pool.h"

namespace dohle::kerberos {

class SerialPool : public env::BlockingPool {
 public:
  // `threads` must outlive all work.
  explicit SerialPool(env::BlockingPool& threads) : threads_(threads) {}
  void Submit(absl::AnyInvocable<void()> work) override;

 private:
  struct Queue {
    std::mutex mutex;
    std::deque<absl::AnyInvocable<void()>> waiting;
    bool running = false;
  };
  static void Drain(Queue& queue);

  env::BlockingPool& threads_;
  const std::shared_ptr<Queue> queue_ = std::make_shared<Queue>();
};

}  // namespace dohle::kerberos
