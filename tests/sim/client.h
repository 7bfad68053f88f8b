// The connection handling that all simulated clients share. It finds partition leaders and group
// coordinators, and reconnects after failures. The requests themselves are sent with lib/kafka/client, and
// the workload interprets the responses.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/sleep.h"
#include "lib/kafka/client/connection.h"
#include "lib/kafka/error_code.h"
#include "tests/sim/history.h"

namespace dohle::sim {

// The target of a request: any broker, the leader of a partition, or the coordinator of a group or of a
// transactional id.
struct RequestTarget {
  static RequestTarget Any() { return {}; }
  static RequestTarget LeaderOf(TopicPartition partition) { return {.partition = std::move(partition)}; }
  static RequestTarget CoordinatorOf(std::string group) {
    return {.partition = {}, .group = std::move(group)};
  }
  static RequestTarget TransactionCoordinatorOf(std::string id) {
    return {.transactional_id = std::move(id)};
  }

  std::optional<TopicPartition> partition = {};
  std::optional<std::string> group = {};
  std::optional<std::string> transactional_id = {};

  friend auto operator<=>(const RequestTarget&, const RequestTarget&) = default;
};

enum class ClientKind {
  // The timeouts are short, and the bootstrap servers are all brokers.
  kImpatient,
  // The timeouts are the defaults of Apache Kafka's clients, and a bootstrap address may lead to any broker.
  kDefault,
};

// A client must outlive the coroutines that use it. It must be used on its node's first executor.
class Client {
 public:
  using ConnectionPtr = std::shared_ptr<kafka::client::BrokerConnection>;

  // `brokers` are the bootstrap servers, and must not be empty. `id` is the client id.
  Client(env::Env& env, std::vector<env::Endpoint> brokers, std::string id,
         ClientKind kind = ClientKind::kImpatient)
      : env_(env), brokers_(std::move(brokers)), id_(std::move(id)), kind_(kind) {}

  // Makes new connections name this library in an ApiVersions request (KIP-511). By default, they save that request.
  void set_software_name(std::string name) { software_name_ = std::move(name); }

  MonotonicTime now() const { return env_.clock.Now(); }
  int64_t wall_ms() const { return env_.clock.WallTimeMs(); }
  env::Executor& executor() { return *env_.executors.front(); }
  const std::string& id() const { return id_; }

  // Returns a connection to the target, after looking up its address and connecting if necessary. Concurrent
  // requests share the connection. Returns kUnavailable or kDeadlineExceeded on failure.
  env::Task<StatusOr<ConnectionPtr>> Connect(RequestTarget request_target);
  // Discards the cached address of the target, so that the next request looks it up again.
  void Forget(const RequestTarget& request_target) { known_.erase(request_target); }
  void ForgetAll() { known_.clear(); }
  void Disconnect();
  // Discards the connections that have been closed. Returns whether there were any, or whether a request has lost its
  // connection since the previous call. A real client refreshes its metadata in both cases.
  bool DropClosedConnections();
  // Asks any broker for the address of the target, which must be a coordinator. The first such request
  // creates the coordinator's topic. Returns kUnavailable if there is no coordinator yet.
  env::Task<StatusOr<env::Endpoint>> LookUpCoordinator(RequestTarget coordinator);

  // Sends `request` to the target. If the call fails, the connection and the cached address are discarded.
  template <typename Response, typename Request>
  env::Task<StatusOr<kafka::client::DecodedResponse<Response>>> Call(RequestTarget request_target,
                                                                     Request request, int16_t version) {
    StatusOr<ConnectionPtr> connected = co_await Connect(request_target);
    if (!connected.ok()) co_return connected.status();
    const ConnectionPtr connection = *connected;
    auto answer = co_await connection->Call<Response>(std::move(request), version);
    if (!answer.ok()) Lost(request_target, connection, answer.status());
    co_return answer;
  }

 private:
  env::Task<StatusOr<ConnectionPtr>> Open(env::Endpoint endpoint);
  env::Task<StatusOr<ConnectionPtr>> ConnectToAny();
  env::Task<StatusOr<env::Endpoint>> LookUpLeader(TopicPartition partition);
  void Lost(const RequestTarget& request_target, const ConnectionPtr& connection, const Status& error);

  env::Env& env_;
  const std::vector<env::Endpoint> brokers_;
  const std::string id_;
  const ClientKind kind_;
  std::string software_name_;
  size_t next_ = 0;  // The broker that serves RequestTarget::Any(), modulo the size of `brokers_`.
  std::map<std::string, ConnectionPtr> connections_;  // The key is the endpoint as text.
  std::map<RequestTarget, env::Endpoint> known_;
  bool has_lost_connection_ = false;
};

}  // namespace dohle::sim
