// A simulated client that sends valid, implausible and malformed requests to every listener.
//
// The client never sends a request that would legitimately affect other clients. It changes only its own
// topic and groups, and it uses the id of a cluster member only together with an impossible epoch. The
// guarantees that the simulation checks must therefore hold whatever this client sends.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "tests/sim/control.h"
#include "tests/sim/hostile_requests.h"

namespace dohle::sim {

class HostileClient {
 public:
  // `brokers` and `controllers` are the listeners to attack. Either may be empty, but not both. `env` and
  // `control` must outlive the client.
  HostileClient(env::Env& env, std::vector<env::Endpoint> brokers, std::vector<env::Endpoint> controllers,
                Control& control);
  // Creates a client that sends only the requests of HostileRequests::ForShareGroups().
  HostileClient(env::Env& env, std::vector<env::Endpoint> brokers, ShareTarget target, Control& control);

  // Sends requests until `control.stopping` is set. The client must outlive this coroutine.
  env::Task<void> Run();

  // Returns the number of requests that were written to a connection.
  int64_t requests_sent() const { return requests_sent_; }

 private:
  env::Task<void> Send(env::Endpoint endpoint, std::string bytes);

  env::Env& env_;
  const std::vector<env::Endpoint> brokers_;
  const std::vector<env::Endpoint> controllers_;
  const std::optional<ShareTarget> share_target_;
  Control& control_;
  // The most recent connections. Their responses are never read, and the oldest one is closed without
  // warning.
  std::deque<std::unique_ptr<env::Connection>> connections_;
  int64_t requests_sent_ = 0;
};

}  // namespace dohle::sim
