// A cache with one client for each Kafka cluster that the operator talks to. A client is created on the first
// use of its bootstrap string, so two different strings for one cluster get two clients. Each call of Get()
// drops the clients that have not been requested for a minute, because brokers can come back under new
// addresses.
//
// These classes are not thread-safe. They must be used on one executor.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "lib/env/transport.h"
#include "lib/kafka/client/admin.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/cluster_client.h"

namespace dohle::reconcile {

// The clients for one Kafka cluster. They stay alive until the cache has dropped them and no caller holds a
// reference.
struct KafkaClient {
  KafkaClient(env::Transport& transport, env::Executor& executor, std::vector<env::Endpoint> bootstrap,
              kafka::client::ClusterClientOptions options)
      : client(transport, executor, std::move(bootstrap), std::move(options)),
        admin(client),
        cluster_admin(client) {}
  kafka::client::ClusterClient client;
  kafka::client::Admin admin;
  kafka::client::ClusterAdmin cluster_admin;
};

class KafkaClients {
 public:
  // `transport` and `executor` must outlive this object and the clients that it returns.
  KafkaClients(env::Transport& transport, env::Executor& executor)
      : transport_(transport), executor_(executor) {}
  ~KafkaClients() { Close(); }

  // Returns the client for `bootstrap`, which has the form "host:port,...". Returns kInvalidArgument if
  // `bootstrap` is malformed.
  StatusOr<std::shared_ptr<KafkaClient>> Get(const std::string& bootstrap);
  // Closes all cached clients, which aborts their requests in progress. A client that the cache has already
  // dropped is not closed, even if a caller still uses it. A later Get() creates a new client.
  void Close();

 private:
  env::Transport& transport_;
  env::Executor& executor_;
  struct CacheEntry {
    std::shared_ptr<KafkaClient> client;
    env::MonotonicTime last_used;
  };
  void DropIdle();

  std::map<std::string, CacheEntry> clusters_;
};

}  // namespace dohle::reconcile
