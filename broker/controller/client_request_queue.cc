#include "broker/controller/client_request_queue.h"

#include <utility>

#include "lib/base/check.h"

namespace dohle::controller {

ClientRequestQueue::Ticket::Ticket(std::shared_ptr<ClientRequestQueue> queue) : queue_(std::move(queue)) {
  const MutexLock lock(queue_->mutex_);
  position_ = queue_->turns_.insert(queue_->turns_.end(), turn_);
  if (queue_->turns_.size() == 1) turn_->Set(true);
}

void ClientRequestQueue::Ticket::Release() {
  const std::shared_ptr<ClientRequestQueue> queue = std::exchange(queue_, nullptr);
  if (queue == nullptr) return;
  std::shared_ptr<Turn> next;
  {
    const MutexLock lock(queue->mutex_);
    DOHLE_CHECK(*position_ == turn_);
    const bool was_first = position_ == queue->turns_.begin();
    queue->turns_.erase(position_);
    if (was_first && !queue->turns_.empty()) next = queue->turns_.front();
  }
  if (next != nullptr) next->Set(true);
}

}  // namespace dohle::controller
