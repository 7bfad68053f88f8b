// PosixTransport implements env::Transport on TCP. All executors that are passed to it must be EventLoops.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "lib/env/blocking_pool.h"
#include "lib/env/posix/name_lookups.h"
#include "lib/env/posix/socket.h"
#include "lib/env/transport.h"

namespace dohle::env {

class PosixTransport : public Transport {
 public:
  // `resolve` may block for a long time. Connect() runs it on `resolver_threads`, which must outlive this
  // object.
  explicit PosixTransport(BlockingPool& resolver_threads, Resolver resolve = Resolve)
      : resolve_(std::move(resolve)), lookups_(resolver_threads, resolve_) {}

  // Accepts on the first executor, and assigns each connection to the executor with the fewest connections.
  // If file descriptors run out, the listener logs a warning and pauses. Listener::Stop() does not wait for a
  // handler that is already running, or for a connection that is being passed to another executor. Unlike
  // Connect(), this method resolves a host name on the calling thread, so it may block.
  StatusOr<std::unique_ptr<Listener>> Listen(const Endpoint& endpoint, std::span<Executor* const> executors,
                                             AcceptHandler handler) override;
  // If a name has several addresses, successive calls begin with each of them in turn. Addresses outside the family
  // that the resolver prefers serve only as a fallback, because that family may be the only one with a route.
  Task<StatusOr<std::unique_ptr<Connection>>> Connect(Executor& executor, Endpoint endpoint,
                                                      absl::Duration timeout) override;
  // Prevents name lookups that are still in progress from accessing the executors. Call it after the
  // executors have stopped.
  void ForgetLookups() { lookups_.Forget(); }

 private:
  // Moves the address whose turn it is to the front. `addresses` must not be empty. This method is thread-safe.
  void ChooseFirstAddress(const Endpoint& endpoint, std::vector<SocketAddress>& addresses);

  const Resolver resolve_;
  NameLookups lookups_;
  std::mutex mutex_;
  // The address with which the last call began, for each endpoint that has several. `mutex_` guards the map.
  std::map<std::string, std::string> last_choices_;
};

}  // namespace dohle::env
