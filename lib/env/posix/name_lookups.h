// NameLookups resolves host names without blocking the event loops.
//
// If the name server does not respond, the system resolver blocks for ten seconds or more. Callers time out
// and retry much sooner, which would occupy more and more threads. The class therefore runs only one lookup
// at a time for each endpoint, and concurrent callers share its result.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/one_shot.h"
#include "lib/env/posix/socket.h"
#include "lib/env/task.h"

namespace dohle::env {

class NameLookups {
 public:
  using Addresses = StatusOr<std::vector<SocketAddress>>;

  // `resolve` may block for a long time. It runs on `threads`, so that pool should not be used for other
  // work. `threads` must outlive this object.
  NameLookups(BlockingPool& threads, Resolver resolve) : threads_(threads), resolve_(std::move(resolve)) {}

  // Returns the result of `resolve`, or kDeadlineExceeded after `timeout`. May be called on any executor.
  Task<Addresses> Find(Endpoint endpoint, absl::Duration timeout);
  // Detaches all waiting callers, so that lookups in progress no longer resume them. Call this before the
  // executors are destroyed, because a lookup may outlive them. This method is thread-safe.
  void Forget();

 private:
  using Waiters = std::vector<std::shared_ptr<OneShot<Addresses>>>;
  struct PendingLookups {
    std::mutex mutex;
    std::map<std::string, Waiters> by_endpoint;
  };

  BlockingPool& threads_;
  const Resolver resolve_;
  const std::shared_ptr<PendingLookups> pending_lookups_ = std::make_shared<PendingLookups>();
};

}  // namespace dohle::env
