#include "operator/reconcile/kafka/kafka_clients.h"

#include <functional>

#include <utility>

#include "operator/reconcile/kafka/secure_transport.h"

namespace dohle::reconcile {
namespace {

// The timeouts are short. When a cluster is unreachable, users check the status, so it must be updated
// quickly.
constexpr absl::Duration kConnectTimeout = absl::Seconds(3);
constexpr absl::Duration kRequestTimeout = absl::Seconds(10);
constexpr absl::Duration kMaxRetryPause = absl::Seconds(1);
constexpr absl::Duration kIdle = absl::Minutes(1);

// Estimates the memory that the responses of one client cause.
struct ResponseCharger {
  // The largest response is decoded, and several reconcilers keep its content. Other responses add up.
  static constexpr size_t kLargestFactor = 24, kSumFactor = 6;
  static constexpr size_t kSmallBytes = 4096;  // A single group may be polled without a listing.

  Status Admit(const env::Endpoint& peer, kafka::ApiKey key, size_t bytes) {
    using enum kafka::ApiKey;
    DOHLE_RETURN_IF_ERROR(shares->ChargeResponse(owner, "", bytes * kLargestFactor));
    if (key == kMetadata) return OkStatus();  // All brokers have the same metadata.
    if (key == kListGroups) group_bytes = 0;
    // The listed groups are queried in any number of batches.
    const bool of_groups = key == kOffsetFetch || key == kDescribeGroups || key == kConsumerGroupDescribe ||
                           key == kShareGroupDescribe || key == kStreamsGroupDescribe ||
                           key == kDescribeShareGroupOffsets;
    if (!of_groups || bytes < kSmallBytes)
      return shares->ChargeResponse(owner, env::ToString(peer), bytes * kSumFactor);
    DOHLE_RETURN_IF_ERROR(shares->ChargeResponse(owner, "groups", (group_bytes + bytes) * kSumFactor));
    group_bytes += bytes;
    return OkStatus();
  }

  k8s::NamespaceShares* shares;
  std::string owner;
  size_t group_bytes = 0;  // The size of the responses about groups since they were last listed.
};

}  // namespace

StatusOr<std::shared_ptr<KafkaClient>> MakeKafkaClient(env::Transport& transport, env::BlockingPool& pool,
                                                       env::Executor& executor, const KafkaAddress& address,
                                                       kafka::client::ClusterClientOptions options) {
  DOHLE_ASSIGN_OR_RETURN(std::vector<env::Endpoint> endpoints,
                         kafka::client::ParseBootstrapServers(address.bootstrap));
  std::unique_ptr<env::Transport> secure;
  if (address.security != nullptr) {
    DOHLE_ASSIGN_OR_RETURN(
        secure, MakeSecureTransport(transport, pool, *address.security, options.connection.client_id));
  }
  auto client = std::make_shared<KafkaClient>(secure != nullptr ? *secure : transport, executor,
                                              std::move(endpoints), std::move(options));
  client->secure_transport = std::move(secure);
  return client;
}

void ChargeResponses(k8s::NamespaceShares* shares, std::string owner,
                     kafka::client::ClusterClientOptions& options) {
  if (shares == nullptr) return;
  options.connection.admit_response = std::bind_front(
      &ResponseCharger::Admit, std::make_shared<ResponseCharger>(ResponseCharger{shares, std::move(owner)}));
}

StatusOr<std::shared_ptr<KafkaClient>> KafkaClients::Get(const KafkaAddress& address) {
  DropIdle();
  const env::MonotonicTime now = executor_.clock().Now();
  for (auto [it, end] = clusters_.equal_range(address.bootstrap); it != end; ++it) {
    if (it->second.address != address) continue;
    it->second.last_used = now;
    return it->second.client;
  }
  kafka::client::ClusterClientOptions options;
  options.connection.client_id = "dohle-operator";
  options.connection.connect_timeout = kConnectTimeout;
  options.connection.request_timeout = kRequestTimeout;
  options.max_backoff = kMaxRetryPause;
  ChargeResponses(shares_, address.owner, options);
  // The observer tries one broker after the other. Each attempt could otherwise wait for the same frozen broker.
  options.prefer_bootstrap = true;
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<KafkaClient> client,
                         MakeKafkaClient(transport_, pool_, executor_, address, std::move(options)));
  clusters_.emplace(address.bootstrap, CacheEntry{address, client, now});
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
