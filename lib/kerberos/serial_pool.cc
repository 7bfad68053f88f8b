#include "lib/kerberos/serial_pool.h"

#include <utility>

namespace dohle::kerberos {

void SerialPool::Submit(absl::AnyInvocable<void()> work) {
  {
    const std::lock_guard<std::mutex> lock(queue_->mutex);
    queue_->waiting.push_back(std::move(work));
    if (std::exchange(queue_->running, true)) return;
  }
  threads_.Submit([queue = queue_] { Drain(*queue); });
}

void SerialPool::Drain(Queue& queue) {
  while (true) {
    absl::AnyInvocable<void()> work;
    {
      const std::lock_guard<std::mutex> lock(queue.mutex);
      queue.running = !queue.waiting.empty();
      if (!queue.running) return;
      work = std::move(queue.waiting.front());
      queue.waiting.pop_front();
    }
    work();
  }
}

}  // namespace dohle::kerberos
