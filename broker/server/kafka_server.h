// The listeners and the connections behind them.
//
// When max.connections is reached, who connects waits to be served until others have left, as with Kafka; and
// who comes faster than max.connection.creation.rate allows waits for its turn.
//
// The server also keeps within its share of the file descriptors. At that limit, a new connection replaces an
// existing one, so that followers and ordinary clients can still connect. The clients, a separate
// inter-broker listener and the connections of other nodes each have their own MemoryBudget.
//
// Start: any thread; Stop: a coroutine on any executor. Connections live on the executors that they were
// dealt to.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/server/client_connection.h"
#include "broker/server/connection_quotas.h"
#include "broker/server/dispatcher.h"
#include "broker/server/limits.h"
#include "broker/server/memory_budget.h"
#include "broker/server/metrics/metrics_source.h"
#include "lib/base/status.h"
#include "lib/env/env.h"

namespace dohle::server {

struct Services;

struct ListenerOptions {
  std::string name;  // "PLAINTEXT"
  env::Endpoint endpoint;
};

struct KafkaServerOptions {
  std::vector<ListenerOptions> listeners;
  int send_buffer_bytes = 102'400;     // socket.send.buffer.bytes, -1: the system's choice
  int receive_buffer_bytes = -1;       // socket.receive.buffer.bytes
  size_t max_frame_bytes = 100 << 20;  // socket.request.max.bytes
  int64_t memory_budget_bytes = kDefaultMemoryBudgetBytes;  // queued.max.request.bytes
  absl::Duration max_idle_time = absl::Minutes(10);  // connections.max.idle.ms; negative: none is too long
  const ServerMetrics* metrics = nullptr;            // null: nobody counts
  // As they are now, the listeners' in their order here; any thread. None: there are no limits.
  std::function<ConnectionLimits()> connection_limits;
  std::string inter_broker_listener;  // "" or another server's: none of these
  // The number of file descriptors that connections may use. A separate inter-broker listener gets half.
  int64_t max_descriptors = INT32_MAX;
  ListenerRole role = ListenerRole::kBroker;  // The role selects the names of the memory pools.
};

class KafkaServer {
 public:
  // `env` outlives the server.
  KafkaServer(env::Env& env, KafkaServerOptions options);
  ~KafkaServer();  // after Stop, or once the environment has stopped: a crash

  // Listens; who connects waits until Serve. After an error nothing listens.
  Status Start();
  // Begins to serve, those who wait first. Both outlive the server. Once.
  void Serve(Services& services, const Dispatcher& dispatcher);
  // Where it listens, with the ports that the system chose, in the order of the options.
  std::vector<ListenerOptions> local_listeners() const;
  // Accepts no more and closes every connection; returns when all are closed.
  env::Task<void> Stop();

  int64_t connection_count() const { return quotas_.all(); }
  // Return the usage of all memory budgets together and of each one. Any thread may call them.
  uint64_t request_bytes_in_memory() const;
  std::vector<MemoryPoolSample> MemoryPools() const;
  // Requests that wait to be let in, and answers that wait for those before them or for the client. Any
  // thread.
  int64_t requests_waiting() const;
  int64_t answers_waiting() const;
  // Connections of each listener on each executor. Any thread.
  struct Count {
    std::string listener;
    int executor = 0;
    int64_t connections = 0;
  };
  std::vector<Count> ConnectionCounts() const;

 private:
  struct Client {
    std::shared_ptr<ClientConnection> connection;
    size_t listener;
    bool counted = true;  // in quotas_; not any more while it is closed for others
  };
  // Who has connected and isn't served yet.
  struct Newcomer {
    size_t listener;
    std::unique_ptr<env::Connection> stream;
    env::MonotonicTime came;
    std::optional<env::MonotonicTime> turn;  // once it is the first of its listener
    std::string received;                    // These bytes were read to recognize a follower.
  };
  // The connections of one executor; touched on its thread only.
  struct Shard {
    env::Executor* executor;
    std::map<uint64_t, Client> clients;  // in the order accepted
    uint64_t accepted = 0;
    // To be served at all, for others to leave, or for their turn. In the order that they came.
    std::vector<Newcomer> waiting;
    env::TimerId next_look = env::kNoTimer;  // whether they can be served
    env::MonotonicTime warned;
    struct OfListener {
      ListenerMetrics metrics;
      std::atomic<int64_t> connections{0};
      std::atomic<int64_t> answers_waiting{0};
    };
    std::deque<OfListener> listeners;  // in the order of the options
    bool serving = false;
    env::TimerId upkeep = env::kNoTimer;
    bool stopping = false;
  };

  ConnectionLimits Limits() const;
  void Accept(size_t listener, std::unique_ptr<env::Connection> stream);
  Shard& ShardOf(env::Executor& executor);
  // Those who wait, as far as there is room and it is their turn.
  void LetIn(Shard& shard);
  // False: it has to wait. Else it is served, or refused.
  bool TryLetIn(Shard& shard, Newcomer& newcomer, const ConnectionLimits& limits, env::MonotonicTime now);
  // Serves a waiting connection regardless of max.connections if it comes from a follower. Returns true if
  // the connection no longer waits.
  bool TryLetInFollower(Shard& shard, Newcomer& newcomer, const ConnectionLimits& limits);
  // Closes connections of `shard` if `listener` and its group have used up their file descriptors.
  void MakeRoom(Shard& shard, size_t listener, const ConnectionLimits& limits);
  // Closes a connection to make room for others, and stops counting it at once.
  void Evict(Client& client);
  void Begin(Shard& shard, Newcomer& newcomer);
  void End(Shard& shard, uint64_t number);
  void WarnOfWaiting(Shard& shard, env::MonotonicTime now);
  // Closes what has been idle for too long and who are too many, now and from time to time.
  void LookAfter(Shard& shard);
  // The least recently used first.
  void CloseExcess(Shard& shard);

  env::Env& env_;
  const KafkaServerOptions options_;
  Services* services_ = nullptr;  // from Serve on
  const Dispatcher* dispatcher_ = nullptr;
  const std::shared_ptr<MemoryBudget> client_budget_;
  const std::shared_ptr<MemoryBudget> inter_broker_budget_;
  const std::shared_ptr<MemoryBudget> node_budget_;
  ConnectionQuotas quotas_;
  std::vector<std::unique_ptr<Shard>> shards_;
  std::vector<std::unique_ptr<env::Listener>> listeners_;
};

}  // namespace dohle::server
