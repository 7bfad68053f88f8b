// Owns a set of Kafka listeners and their connections.
//
// As in Apache Kafka, a new connection waits until another one closes if max.connections is reached, and it
// is delayed if it exceeds max.connection.creation.rate.
//
// The server also keeps within its share of the file descriptors. At that limit, a new connection replaces an
// existing one, so that followers and ordinary clients can still connect. The clients, a separate
// inter-broker listener and the connections of other nodes each have their own MemoryBudget.
//
// A TLS connection counts towards all limits from the start of its handshake.
//
// Start() may be called on any thread, and Stop() may be awaited on any executor. Each connection stays on
// the executor to which it was assigned when it was accepted.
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

#include "broker/server/network/client_connection.h"
#include "broker/server/network/connection_quotas.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/network/limits.h"
#include "broker/server/network/memory_budget.h"
#include "broker/server/network/revocation_check.h"
#include "broker/server/network/secure_stream.h"
#include "lib/base/mutex.h"
#include "lib/base/status.h"
#include "lib/env/env.h"

namespace dohle::server {

// The usage of one memory budget.
struct MemoryPoolSample {
  std::string pool;
  int64_t used_bytes = 0;
  int64_t limit_bytes = 0;
};

struct ListenerOptions {
  std::string name;  // The listener's name, for example "PLAINTEXT".
  env::Endpoint endpoint;
  kafka::SecurityProtocol protocol = kafka::SecurityProtocol::kPlaintext;
  SecureStreamFactory secure = nullptr;  // It must be set if `protocol` uses TLS.
  // Null unless the listener uses SASL. It must outlive the server.
  ListenerAuthentication* authentication = nullptr;
  // If it is set, the connections of revoked principals are refused and closed.
  RevocationCheckFactory new_revocation_check = nullptr;
  bool closed = false;  // If it is true, Start() only reserves the index of the listener for OpenListener().
};

struct KafkaServerOptions {
  std::vector<ListenerOptions> listeners;
  // The value of socket.send.buffer.bytes. -1 selects the operating system's default.
  int send_buffer_bytes = 102'400;
  // The value of socket.receive.buffer.bytes. -1 selects the operating system's default.
  int receive_buffer_bytes = -1;
  // The value of socket.request.max.bytes.
  size_t max_frame_bytes = 100 << 20;
  // The value of queued.max.request.bytes.
  int64_t memory_budget_bytes = kDefaultMemoryBudgetBytes;
  // The value of connections.max.idle.ms. A negative value means no limit.
  absl::Duration max_idle_time = absl::Minutes(10);
  // The metrics to update, which must outlive the server. If this is null, no metrics are recorded.
  const ServerMetrics* metrics = nullptr;
  // Returns the current limits, with the per-listener limits in the order of `listeners`, followed by the
  // further names in the order of their first call of OpenListener(). The function is called on any thread.
  // If it is empty, there are no limits.
  std::function<ConnectionLimits()> connection_limits;
  // The name of the inter-broker listener. It may be empty, or name a listener of another server.
  std::string inter_broker_listener;
  // The number of file descriptors that connections may use. A separate inter-broker listener gets half.
  int64_t max_descriptors = INT32_MAX;
  ListenerRole role = ListenerRole::kBroker;  // The role selects the names of the memory pools.
  // Whether a connection whose first request has the client id of a follower may displace a client.
  bool trust_follower_greeting = true;
  // Counts a new connection from `host`. If the result is positive, the connection is held for that long and then
  // closed (KIP-612). It is called on any thread, but not for a separate inter-broker listener. It may be empty.
  std::function<absl::Duration(std::string_view host)> throttle_address;
};

class KafkaServer {
 public:
  // `env` must outlive this object.
  KafkaServer(env::Env& env, KafkaServerOptions options);
  // May be destroyed only after Stop() has completed, or after the environment has stopped, as in a crash.
  ~KafkaServer();

  // Opens all listeners. Connections are accepted, but they are not served until Serve() is called. If any
  // listener fails, the function closes the others and returns the error.
  Status Start();
  // Starts serving connections, beginning with those that are already waiting. Must be called only once.
  // `dispatcher` must outlive this object.
  void Serve(const Dispatcher& dispatcher);
  // Opens a new or closed listener. If it cannot be bound, it stays closed. Calls of this function, of
  // CloseListener() and of Stop() must follow Start() and must not overlap.
  env::Task<Status> OpenListener(ListenerOptions listener);
  // Closes the socket and the connections of a listener of the options or of OpenListener().
  env::Task<void> CloseListener(std::string name);
  // Returns the bound endpoints in the order of the options, including ports that the system has chosen.
  std::vector<ListenerOptions> local_listeners() const;
  // Stops accepting connections and closes all existing ones. Returns when their sockets have been closed.
  env::Task<void> Stop();

  // Makes the clients of `topic` refresh its metadata. It selects their connections now (see ConnectionUsage), and
  // drains them after `delay`. It may be awaited on any executor.
  env::Task<void> RefreshClients(GrownTopic topic, absl::Duration delay) const;

  int64_t connection_count() const { return quotas_.all(); }
  // Returns the usage of each memory budget. May be called on any thread.
  std::vector<MemoryPoolSample> MemoryPools() const;
  // Returns the number of requests that are waiting for memory. May be called on any thread.
  int64_t requests_waiting() const;
  // Returns the number of responses that are complete but have not been sent, because they wait for earlier
  // responses or for the client. May be called on any thread.
  int64_t responses_waiting() const;
  // The number of connections of one listener on one executor.
  struct Count {
    std::string listener;
    int executor = 0;
    int64_t connections = 0;
  };
  // Returns a count for each pair of listener and executor. May be called on any thread.
  std::vector<Count> ConnectionCounts() const;

 private:
  struct Client {
    std::shared_ptr<ClientConnection> connection;
    size_t listener;
    // True while `quotas_` counts the connection. It becomes false when the connection is evicted.
    bool counted = true;
  };
  // A connection that has been accepted but is not served yet.
  struct PendingConnection {
    size_t listener;
    std::unique_ptr<env::Connection> stream;
    env::MonotonicTime accepted_at;
    // The earliest admission time that the creation rate allows. It is set when the connection becomes the
    // first in its listener's queue.
    std::optional<env::MonotonicTime> turn;
    std::string received;            // The bytes that have been read to recognize a follower.
    SecureStream* secure = nullptr;  // It points to `stream` if the listener uses TLS.
  };
  // The connections of one executor. Only that executor may use the shard, except for the atomic counters.
  struct Shard {
    env::Executor* executor;
    int number = 0;                      // The position of `executor` in the environment.
    std::map<uint64_t, Client> clients;  // The key is a sequence number in order of admission.
    uint64_t accepted = 0;
    // The connections that wait for Serve(), for a free slot or for the creation rate, in order of arrival.
    std::vector<PendingConnection> waiting;
    env::TimerId admission_timer = env::kNoTimer;  // The timer that retries the admission of `waiting`.
    env::MonotonicTime last_warning;
    // The timers that close the connections that have exceeded the quota of their address.
    std::map<const env::Connection*, env::TimerId> held;
    struct ListenerState {
      ListenerOptions options;
      ListenerMetrics metrics;
      std::atomic<int64_t> connections{0};
      std::atomic<int64_t> responses_waiting{0};
    };
    std::deque<ListenerState> listeners;  // The state of each listener, by index.
    bool serving = false;
    env::TimerId maintenance_timer = env::kNoTimer;
    bool stopping = false;
  };

  struct Socket {
    std::string name;
    std::unique_ptr<env::Listener> listener;  // It is null while the listener is closed.
  };

  // The facts about a listener that any thread may read.
  struct ListenerView {
    std::string name;
    std::optional<env::Endpoint> local;  // It is empty while the listener is closed.
    std::vector<const Shard::ListenerState*> by_shard;
  };

  // Updates `views_` after a change of `sockets_`.
  void PublishViews();
  // Returns the index of the listener `name`, or the number of listeners if there is none.
  size_t IndexOf(std::string_view name) const;
  // Makes later connections of `shard` to the listener with this index use `listener`. The index may be the
  // next one.
  void Configure(Shard& shard, size_t index, const ListenerOptions& listener);
  // Binds the socket. It blocks while a host name is resolved.
  Status Listen(size_t index, const ListenerOptions& listener);
  ConnectionLimits Limits() const;
  void Accept(size_t listener, std::unique_ptr<env::Connection> stream);
  // Closes `stream` after `delay`, or at once if too many connections are being held.
  void HoldAndClose(Shard& shard, size_t listener, std::unique_ptr<env::Connection> stream,
                    absl::Duration delay);
  Shard& ShardOf(env::Executor& executor);
  // Admits as many waiting connections as the connection limits and the creation rate allow.
  void AdmitPending(Shard& shard);
  // Returns true if the connection was admitted or refused, and false if it must keep waiting.
  bool TryAdmit(Shard& shard, PendingConnection& incoming, const ConnectionLimits& limits,
                env::MonotonicTime now);
  // Serves a waiting connection regardless of max.connections if it comes from a follower. Returns true if
  // the connection no longer waits.
  bool TryAdmitFollower(Shard& shard, PendingConnection& incoming, const ConnectionLimits& limits);
  // Closes connections of `shard` if `listener` and its group have used up their file descriptors.
  void MakeRoom(Shard& shard, size_t listener, const ConnectionLimits& limits);
  // Closes a connection to make room for others, and stops counting it at once.
  void Evict(Client& client);
  void Begin(Shard& shard, PendingConnection& incoming);
  void End(Shard& shard, uint64_t number);
  void WarnAboutWaitingConnections(Shard& shard, env::MonotonicTime now);
  // Closes idle, stalled and excess connections, and schedules its own next run.
  void RunMaintenance(Shard& shard);
  // Closes connections while max.connections is exceeded. It starts with the least recently used client, and
  // closes the connections of other nodes last.
  void CloseExcess(Shard& shard);

  env::Env& env_;
  const KafkaServerOptions options_;
  const Dispatcher* dispatcher_ = nullptr;  // Null until Serve() is called.
  const std::shared_ptr<MemoryBudget> client_budget_;
  const std::shared_ptr<MemoryBudget> inter_broker_budget_;
  const std::shared_ptr<MemoryBudget> node_budget_;
  const std::shared_ptr<MemoryBudget> unauthenticated_budget_;
  std::atomic<bool> uses_sasl_{false};  // Whether any listener has used SASL.
  // The connections of a separate inter-broker listener that have not authenticated with SASL yet.
  std::atomic<int64_t> unproven_nodes_{0};
  ConnectionQuotas quotas_;
  std::vector<std::unique_ptr<Shard>> shards_;
  std::vector<Socket> sockets_;  // A listener keeps its index when it is closed.
  mutable Mutex mutex_;
  std::vector<ListenerView> views_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace dohle::server
