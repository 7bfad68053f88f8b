#include "operator/reconcile/common/kafka/kafka_clients.h"

#include <utility>

#include "operator/reconcile/common/kafka/secure_transport.h"

namespace dohle::reconcile {
namespace {

// The timeouts are short. When a cluster is unreachable, users check the status, so it must be updated
// quickly.
constexpr absl::Duration kConnectTimeout = absl::Seconds(3);
constexpr absl::Duration kRequestTimeout = absl::Seconds(10);
constexpr absl::Duration kMaxRetryPause = absl::Seconds(1);
constexpr absl::Duration kIdle = absl::Minutes(1);

// Counts the responses of one client against the limits of its namespace on memory and processor time.
class ResponseCharger final : public kafka::client::ResponseGate {
 public:
  ResponseCharger(k8s::NamespaceShares& shares, std::string owner)
      : shares_(shares), owner_(std::move(owner)) {}

  Status AdmitFrame(const env::Endpoint& peer, kafka::ApiKey key, size_t bytes) override {
    return Charge(peer, key, bytes);
  }
  absl::Duration Pause() override { return shares_.PaceResponse(owner_); }
  // Decoding may use a large part of the namespace's memory limit, because the operator decodes only one
  // response at a time and frees a refused response at once.
  size_t MaxDecodedBytes() const override { return shares_.share() / 4; }
  Status AdmitDecoded(const env::Endpoint& peer, kafka::ApiKey key, size_t bytes,
                      const kafka::DecodeLimit& limit) override {
    if (limit.exceeded()) return shares_.RefuseResponse(owner_);
    const size_t needed = bytes + limit.allocated_bytes();
    DOHLE_RETURN_IF_ERROR(Charge(peer, key, needed));
    if (key == kafka::ApiKey::kListGroups) group_bytes_ = 0;
    if (AddsToGroups(key, bytes)) {
      DOHLE_RETURN_IF_ERROR(shares_.ChargeResponse(owner_, "groups", (group_bytes_ + needed) * kCopies));
      group_bytes_ += needed;
    }
    return OkStatus();
  }

 private:
  // These factors estimate how many copies of a response the operator keeps in memory. The largest response
  // of a cluster counts four times, because the Cluster reconciler, the Topic reconciler and the measurements
  // each derive their own state from the metadata. Other responses count twice, because the old and the new
  // content both exist during an update.
  static constexpr size_t kLargestCopies = 4, kCopies = 2;
  // A smaller response is not added to `group_bytes_`. Only ListGroups resets that sum, so it would otherwise
  // keep growing while the operator polls a single group.
  static constexpr size_t kSmallBytes = 4096;

  // Returns true if a response is added to `group_bytes_`. After listing the groups, the operator queries
  // them in any number of batches, so the sum of those responses counts, and not only the largest.
  static bool AddsToGroups(kafka::ApiKey key, size_t bytes) {
    using enum kafka::ApiKey;
    return bytes >= kSmallBytes &&
           (key == kOffsetFetch || key == kDescribeGroups || key == kConsumerGroupDescribe ||
            key == kShareGroupDescribe || key == kStreamsGroupDescribe || key == kDescribeShareGroupOffsets);
  }
  Status Charge(const env::Endpoint& peer, kafka::ApiKey key, size_t bytes) {
    DOHLE_RETURN_IF_ERROR(shares_.ChargeResponse(owner_, "", bytes * kLargestCopies));
    if (key == kafka::ApiKey::kMetadata) return OkStatus();  // All brokers have the same metadata.
    return shares_.ChargeResponse(owner_, env::ToString(peer), bytes * kCopies);
  }

  k8s::NamespaceShares& shares_;
  const std::string owner_;
  size_t group_bytes_ = 0;  // The memory of the responses about groups since they were last listed.
};

}  // namespace

StatusOr<std::shared_ptr<KafkaClient>> MakeKafkaClient(env::Transport& transport, env::BlockingPool& pool,
                                                       env::Executor& executor, const KafkaAddress& address,
                                                       kafka::client::ClusterClientOptions options,
                                                       LookupTurns* lookups) {
  DOHLE_ASSIGN_OR_RETURN(std::vector<env::Endpoint> endpoints,
                         kafka::client::ParseBootstrapServers(address.bootstrap));
  std::unique_ptr<env::Transport> limited, secure;
  if (lookups != nullptr)
    limited = lookups->TransportOf(transport, address.owner.substr(0, address.owner.find('/')));
  env::Transport& plain = limited != nullptr ? *limited : transport;
  if (address.security != nullptr) {
    DOHLE_ASSIGN_OR_RETURN(secure,
                           MakeSecureTransport(plain, pool, *address.security, options.connection.client_id));
  }
  auto client = std::make_shared<KafkaClient>(secure != nullptr ? *secure : plain, executor,
                                              std::move(endpoints), std::move(options));
  client->namespace_transport = std::move(limited);
  client->secure_transport = std::move(secure);
  return client;
}

void ChargeResponses(k8s::NamespaceShares* shares, std::string owner,
                     kafka::client::ClusterClientOptions& options) {
  if (shares != nullptr)
    options.connection.gate = std::make_shared<ResponseCharger>(*shares, std::move(owner));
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
  // The observer passes one broker after the other as the bootstrap address. If the client were free to pick
  // another broker, every attempt could wait for the same frozen one.
  options.prefer_bootstrap = true;
  DOHLE_ASSIGN_OR_RETURN(
      std::shared_ptr<KafkaClient> client,
      MakeKafkaClient(transport_, pool_, executor_, address, std::move(options), lookups_));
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
