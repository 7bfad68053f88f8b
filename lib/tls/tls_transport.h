// TlsTransport decorates an env::Transport, so that the connections that it opens use TLS.
//
// The class is thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "lib/env/blocking_pool.h"
#include "lib/env/transport.h"
#include "lib/tls/context.h"

namespace dohle::tls {

class TlsTransport final : public env::Transport {
 public:
  // Returns the context for a new connection, which must not be null. It is called on any executor.
  using ContextSource = std::function<std::shared_ptr<const Context>()>;

  // `inner` and `pool` must outlive this object. The computations of the handshakes run on `pool`.
  TlsTransport(env::Transport& inner, env::BlockingPool& pool, ContextSource context)
      : inner_(inner), pool_(pool), context_(std::move(context)) {}

  // Listens on the inner transport. A server wraps the accepted connections itself, because it must limit
  // their handshakes.
  StatusOr<std::unique_ptr<env::Listener>> Listen(const env::Endpoint& endpoint,
                                                  std::span<env::Executor* const> executors,
                                                  env::AcceptHandler handler) override {
    return inner_.Listen(endpoint, executors, std::move(handler));
  }

  // Connects and performs the handshake within `timeout`. The errors of the inner transport are returned
  // unchanged, so env::IsRefused() works. A failed handshake is logged and returns kUnavailable, because a
  // later attempt may meet a renewed certificate. With TLS 1.3, a server that rejects the client's
  // certificate makes the first read fail instead. A handshake that times out returns kDeadlineExceeded and
  // is not logged.
  env::Task<StatusOr<std::unique_ptr<env::Connection>>> Connect(env::Executor& executor,
                                                                env::Endpoint endpoint,
                                                                absl::Duration timeout) override;

 private:
  env::Transport& inner_;
  env::BlockingPool& pool_;
  const ContextSource context_;
};

}  // namespace dohle::tls
