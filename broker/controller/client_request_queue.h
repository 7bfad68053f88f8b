// ClientRequestQueue lets the requests of clients enter the metadata lane one at a time, in arrival order.
//
// Heartbeats, ISR changes and the quorum's own traffic use the same lane but bypass this queue. However many
// clients are waiting, they are therefore delayed by at most one client request.
//
//   ClientRequestQueue::Ticket ticket(queue);
//   co_await ticket.WaitForTurn();
//
// The queue is thread-safe. A ticket belongs to one coroutine and keeps the queue alive.
#pragma once

#include <list>
#include <memory>

#include "lib/base/mutex.h"
#include "lib/env/one_shot.h"

namespace dohle::controller {

class ClientRequestQueue {
 private:
  using Turn = env::OneShot<bool>;
  using Turns = std::list<std::shared_ptr<Turn>>;

 public:
  class Ticket {
   public:
    // Takes the last place in `queue`.
    explicit Ticket(std::shared_ptr<ClientRequestQueue> queue);
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;
    ~Ticket() { Release(); }

    // Suspends the caller until all earlier tickets are released. Call it once, from outside of every lane.
    Turn::Wait WaitForTurn() { return turn_->WaitForever(); }
    // Leaves the queue and lets the next request proceed. It is safe to call this more than once.
    void Release();

   private:
    std::shared_ptr<ClientRequestQueue> queue_;  // Null after Release().
    const std::shared_ptr<Turn> turn_ = std::make_shared<Turn>();
    Turns::iterator position_;
  };

 private:
  Mutex mutex_;
  Turns turns_ ABSL_GUARDED_BY(mutex_);  // The first entry belongs to the request that is being served.
};

}  // namespace dohle::controller
