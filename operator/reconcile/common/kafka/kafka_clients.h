// A cache with one client for each KafkaAddress that the operator talks to. Two addresses share a client only
// if their bootstrap strings and their credentials are equal, so a caller never acts with the identity of
// another caller. Each call of Get() drops the clients that have not been requested for a minute, because
// brokers can come back under new addresses, and because credentials are renewed.
//
// These classes are not thread-safe. They must be used on one executor.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "lib/env/blocking_pool.h"
#include "lib/env/transport.h"
#include "lib/kafka/client/admin.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/cluster_client.h"
#include "operator/k8s/namespace_shares.h"
#include "operator/reconcile/common/kafka/kafka_address.h"
#include "operator/reconcile/common/kafka/lookup_turns.h"

namespace dohle::reconcile {

// The clients for one Kafka cluster. They stay alive until the cache has dropped them and no caller holds a
// reference.
struct KafkaClient {
  KafkaClient(env::Transport& transport, env::Executor& executor, std::vector<env::Endpoint> bootstrap,
              kafka::client::ClusterClientOptions options)
      : client(transport, executor, std::move(bootstrap), std::move(options)),
        admin(client),
        cluster_admin(client) {}
  // The transport that limits the namespace's concurrent DNS lookups. It is null if they are not limited.
  std::unique_ptr<env::Transport> namespace_transport;
  // The TLS and SASL layers that `client` connects through. It is null for plaintext.
  std::unique_ptr<env::Transport> secure_transport;
  kafka::client::ClusterClient client;
  kafka::client::Admin admin;
  kafka::client::ClusterAdmin cluster_admin;
};

// Creates a client outside the cache. The client connects on its first request. `transport`, `pool` and
// `executor` must outlive it. Returns kInvalidArgument if the bootstrap string is malformed or the
// credentials are unusable. If `lookups` is set, the client's DNS lookups count against the limit for the
// namespace of `address.owner`.
StatusOr<std::shared_ptr<KafkaClient>> MakeKafkaClient(env::Transport& transport, env::BlockingPool& pool,
                                                       env::Executor& executor, const KafkaAddress& address,
                                                       kafka::client::ClusterClientOptions options,
                                                       LookupTurns* lookups = nullptr);

// Changes `options` so that the client's responses count against the memory limit for the namespace of
// `owner` (see k8s/namespace_shares.h). Does nothing if `shares` is null.
void ChargeResponses(k8s::NamespaceShares* shares, std::string owner,
                     kafka::client::ClusterClientOptions& options);

class KafkaClients {
 public:
  // The arguments must outlive this object and the clients that it returns. TLS handshakes run on `pool`.
  KafkaClients(env::Transport& transport, env::BlockingPool& pool, env::Executor& executor,
               k8s::NamespaceShares* shares = nullptr, LookupTurns* lookups = nullptr)
      : transport_(transport), pool_(pool), executor_(executor), shares_(shares), lookups_(lookups) {}
  ~KafkaClients() { Close(); }

  // Returns the client for `address`, or the error of MakeKafkaClient().
  StatusOr<std::shared_ptr<KafkaClient>> Get(const KafkaAddress& address);
  // Closes all cached clients, which aborts their requests in progress. A client that the cache has already
  // dropped is not closed, even if a caller still uses it. A later Get() creates a new client.
  void Close();

 private:
  env::Transport& transport_;
  env::BlockingPool& pool_;
  env::Executor& executor_;
  k8s::NamespaceShares* const shares_;
  LookupTurns* const lookups_;
  struct CacheEntry {
    KafkaAddress address;
    std::shared_ptr<KafkaClient> client;
    env::MonotonicTime last_used;
  };
  void DropIdle();

  std::multimap<std::string, CacheEntry> clusters_;  // The key is the bootstrap string.
};

}  // namespace dohle::reconcile
