// Performs the handshakes of one TLS listener, and protects the node from clients that do not finish theirs.
//
// The computations run on worker threads, on which client addresses take turns. A handshake has a deadline,
// and HandshakeTable limits the number of those that hold TLS state.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "broker/server/api/fair_worker_pool.h"
#include "broker/server/network/secure_stream.h"
#include "broker/server/tls/credentials.h"

namespace dohle::server {

// A JVM that has little processor time can need more than ten seconds for its first handshake.
inline constexpr absl::Duration kHandshakeTimeout = absl::Seconds(30);

// The number of a listener's handshakes that may hold TLS state. The event loops share it equally.
inline constexpr size_t kMaxUnfinishedHandshakes = 2048;

class TlsAcceptor {
 public:
  // `executors` are the event loops of the listener, and must not be empty. `max_unfinished` is the limit for
  // all of them together.
  TlsAcceptor(const TlsUse& use, std::span<env::Executor* const> executors,
              std::shared_ptr<FairWorkerPool> workers, size_t max_unfinished = kMaxUnfinishedHandshakes);

  // Wraps an accepted connection. Must be called on the connection's executor, which must be one of those
  // passed to the constructor. The result may outlive this object.
  std::unique_ptr<SecureStream> Accept(std::unique_ptr<env::Connection> stream,
                                       std::shared_ptr<const Credentials> credentials) const;

 private:
  struct Shard;
  class Handshake;
  class Stream;

  std::map<const env::Executor*, std::shared_ptr<Shard>> shards_;
};

}  // namespace dohle::server
