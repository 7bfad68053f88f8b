#include "operator/reconcile/kafka/kafka_clients.h"

#include <utility>

namespace dohle::reconcile {
namespace {

// The timeouts are short. When a cluster is unreachable, users check the status, so it must be updated
// quickly.
constexpr absl::Duration kConnectTimeout = absl::Seconds(3);
constexpr absl::Duration kRequestTimeout = absl::Seconds(10);
constexpr absl::Duration kMaxRetryPause = absl::Seconds(1);
constexpr absl::Duration kIdle = absl::Minutes(1);

}  // namespace

StatusOr<std::shared_ptr<KafkaClient>> KafkaClients::Get(const std::string& bootstrap) {
  DropIdle();
  const env::MonotonicTime now = executor_.clock().Now();
  if (const auto it = clusters_.find(bootstrap); it != clusters_.end()) {
    it->second.last_used = now;
    return it->second.client;
  }
  DOHLE_ASSIGN_OR_RETURN(std::vector<env::Endpoint> endpoints,
                         kafka::client::ParseBootstrapServers(bootstrap));
  kafka::client::ClusterClientOptions options;
  options.connection.client_id = "dohle-operator";
  options.connection.connect_timeout = kConnectTimeout;
  options.connection.request_timeout = kRequestTimeout;
  options.max_backoff = kMaxRetryPause;
  auto client = std::make_shared<KafkaClient>(transport_, executor_, std::move(endpoints), options);
  clusters_.emplace(bootstrap, CacheEntry{client, now});
  return client;
}

// A caller that still holds a dropped client can continue to use it.
void KafkaClients::DropIdle() {
  const env::MonotonicTime now = executor_.clock().Now();
  std::erase_if(clusters_, [&](const auto& entry) { return now - entry.second.last_used > kIdle; });
}

void KafkaClients::Close() {
  for (const auto& [bootstrap, kept] : clusters_) kept.client->client.Close();
  clusters_.clear();
}

}  // namespace dohle::reconcile
