#include "broker/server/node/failure_detector.h"

#include "broker/controller/controller.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/deadline.h"
#include "lib/env/run_on.h"

namespace dohle::server {
namespace {

constexpr absl::Duration kConnectTimeout = absl::Seconds(1);
// A dying process may still accept a connection and then drop it. A connection must stay open for this long
// to prove that the broker is alive.
constexpr absl::Duration kProofOfLife = absl::Milliseconds(200);
constexpr int kMaxProbeAttempts = 5;

// Returns whether the peer keeps the connection open for kProofOfLife.
env::Task<bool> StaysOpen(env::Connection& connection) {
  const env::Deadline deadline(connection, kProofOfLife);
  char byte = 0;
  (void)co_await env::ReadSome(connection, &byte, 1);
  co_return deadline.passed();
}

}  // namespace

void FailureDetector::WatchConnection(NodeId broker, std::function<void()>& on_end) {
  if (on_end) return;
  on_end = [this, broker] { env::Spawn(*env_.executors.front(), OnDisconnected(broker)); };
  env::Spawn(*env_.executors.front(), OnConnected(broker));
}

env::Task<void> FailureDetector::OnConnected(NodeId broker) {
  DOHLE_CHECK(env::Executor::Current() == env_.executors.front());
  ++connections_[broker];
  lost_.erase(broker);
  co_return;
}

env::Task<void> FailureDetector::OnDisconnected(NodeId broker) {
  if (--connections_[broker] > 0) co_return;
  connections_.erase(broker);
  lost_.insert(broker);
  co_await ProbeBroker(broker);
}

env::Task<bool> FailureDetector::FenceIfDisconnected(NodeId broker) {
  return env::RunOn(*env_.executors.front(), Fence(broker));
}

env::Task<bool> FailureDetector::Fence(NodeId broker) {
  DOHLE_CHECK(env::Executor::Current() == env_.executors.front());
  const metadata::ImagePtr image = metadata_.Current();
  const metadata::BrokerRegistration* registration = image->cluster.Broker(broker);
  if (registration == nullptr || !lost_.contains(broker)) co_return false;
  Status done = co_await controller_.FenceBroker(broker, registration->epoch);
  co_return done.ok();
}

void FailureDetector::ProbeAllBrokers() {
  // Brokers close their connections when another controller takes over, so a connection that closed before
  // this activation does not show that its broker has died.
  lost_.clear();
  const metadata::ImagePtr image = metadata_.Current();
  for (const auto& [id, registration] : image->cluster.brokers) {
    if (id != own_id_ && !registration.fenced) env::Spawn(*env_.executors.front(), ProbeBroker(id));
  }
}

env::Task<void> FailureDetector::ProbeBroker(NodeId broker) {
  for (int attempt = 0; attempt < kMaxProbeAttempts; ++attempt) {
    const metadata::ImagePtr image = metadata_.Current();
    const metadata::BrokerRegistration* registration = image->cluster.Broker(broker);
    if (!controller_.is_active() || registration == nullptr || registration->fenced) co_return;
    if (registration->endpoints.empty()) co_return;
    const metadata::ListenerEndpoint* listener = registration->Endpoint(listener_);
    if (listener == nullptr) listener = &registration->endpoints.front();
    env::Endpoint endpoint{listener->host, listener->port};
    auto connection =
        co_await env_.transport.Connect(*env_.executors.front(), std::move(endpoint), kConnectTimeout);
    if (env::IsRefused(connection.status())) {
      log::Warning("server", "Fencing broker {}, because it is no longer running: {}", broker.value(),
                   Message(connection.status()));
      Status fenced = co_await controller_.FenceBroker(broker, registration->epoch);
      if (!fenced.ok())
        log::Warning("server", "Failed to fence broker {}: {}", broker.value(), Message(fenced));
      co_return;
    }
    if (!connection.ok()) co_return;
    const bool alive = co_await StaysOpen(**connection);
    if (alive) co_return;
  }
}

}  // namespace dohle::server
