#include "broker/server/network/kafka_server.h"

#include <algorithm>
#include <utility>

#include "broker/server/network/eviction_policy.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/limited_log.h"
#include "lib/env/run_on.h"

namespace dohle::server {
namespace {

// The minimum interval between checks for idle connections. Otherwise the interval is a tenth of
// connections.max.idle.ms, which is precise enough.
constexpr absl::Duration kMinMaintenanceInterval = absl::Milliseconds(100);

// Choosing victims visits all connections of an event loop, so this fraction of them is closed at a time.
constexpr size_t kEvictedFraction = 64;

// The interval at which the admission of waiting connections is retried.
constexpr absl::Duration kAdmissionCheckInterval = absl::Milliseconds(100);
constexpr absl::Duration kBetweenWarnings = absl::Seconds(30);

// StartsWithFollowerRequest() never needs more than this many bytes.
constexpr size_t kFollowerRequestPrefixBytes = 64;

// Returns whether `received` starts with a request whose client id has the form "broker-N-fetcher-M". The
// replica fetchers of both Dohle and Apache Kafka use that form. The claim is not authenticated, so a broker
// with an authorizer ignores it. It lets a follower connect although clients have used up max.connections.
bool StartsWithFollowerRequest(std::string_view received) {
  // The frame size, the API key, the version, the correlation id and the id's length precede the client id.
  constexpr size_t kClientIdPosition = 14;
  constexpr std::string_view kPrefix = "broker-";
  if (received.size() < kClientIdPosition) return false;
  std::string_view id = received.substr(kClientIdPosition);
  if (!id.starts_with(kPrefix)) return false;
  id.remove_prefix(kPrefix.size());
  const size_t digits = id.find_first_not_of("0123456789");
  return digits != 0 && digits != std::string_view::npos && id.substr(digits).starts_with("-fetcher-");
}

// Returns the index of the inter-broker listener, or nullopt if this server does not have it.
std::optional<size_t> InterBroker(const KafkaServerOptions& options) {
  for (size_t i = 0; i < options.listeners.size(); ++i) {
    if (options.listeners[i].name == options.inter_broker_listener) return i;
  }
  return std::nullopt;
}

std::shared_ptr<MemoryBudget> MakeBudget(int64_t limit_bytes, const KafkaServerOptions& options) {
  return std::make_shared<MemoryBudget>(limit_bytes, static_cast<int64_t>(options.max_frame_bytes));
}

OpenConnection Describe(const ClientConnection& connection) {
  OpenConnection described{connection.info().client_host, OpenConnection::Kind::kClient,
                           connection.last_active()};
  if (!connection.has_sent_request()) described.kind = OpenConnection::Kind::kSilent;
  if (connection.is_node()) described.kind = OpenConnection::Kind::kNode;
  return described;
}

CloseReason CloseReasonOfHandshake(const Status& error) {
  if (absl::IsUnavailable(error)) return CloseReason::kClient;
  if (absl::IsUnimplemented(error)) return CloseReason::kWrongProtocol;
  return absl::IsResourceExhausted(error) ? CloseReason::kConnectionLimit : CloseReason::kTlsHandshake;
}

// Starts `connection`, which owns `stream`, when the handshake has ended. After a failure, the connection is
// closed and therefore calls `on_end` at once.
env::Task<void> StartAfterHandshake(std::shared_ptr<ClientConnection> connection, SecureStream* stream,
                                    RevocationCheckFactory new_check, std::function<void()> on_end) {
  StatusOr<kafka::Principal> principal = co_await stream->AwaitHandshake();
  if (principal.ok()) {
    ConnectionInfo& info = connection->mutable_info();
    info.principal = std::move(*principal);
    stream->OnUnsentBytes([&info](int64_t bytes) { info.charge_memory(bytes); });
    if (new_check) info.is_revoked = new_check(stream->client_certificate());
    connection->CloseIfRevoked();
  } else {
    connection->Close(CloseReasonOfHandshake(principal.status()));
  }
  connection->Start(std::move(on_end));
}

}  // namespace

KafkaServer::KafkaServer(env::Env& env, KafkaServerOptions options)
    : env_(env),
      options_(std::move(options)),
      client_budget_(MakeBudget(options_.memory_budget_bytes, options_)),
      inter_broker_budget_(MakeBudget(options_.memory_budget_bytes, options_)),
      node_budget_(MakeBudget(kNodeMemoryBudgetBytes, options_)),
      unauthenticated_budget_(
          std::make_shared<MemoryBudget>(kUnauthenticatedMemoryBudgetBytes, kMaxUnauthenticatedRequestBytes)),
      quotas_(options_.listeners.size(), InterBroker(options_)) {
  for (env::Executor* executor : env_.executors) {
    shards_.push_back(std::make_unique<Shard>());
    Shard& shard = *shards_.back();
    shard.executor = executor;
    shard.number = static_cast<int>(shards_.size()) - 1;
    for (size_t i = 0; i < options_.listeners.size(); ++i) Configure(shard, i, options_.listeners[i]);
  }
  for (const ListenerOptions& listener : options_.listeners) sockets_.push_back({listener.name, nullptr});
  PublishViews();
}

KafkaServer::~KafkaServer() = default;

void KafkaServer::PublishViews() {
  const MutexLock lock(mutex_);
  views_.assign(sockets_.size(), {});
  for (size_t i = 0; i < sockets_.size(); ++i) {
    ListenerView& view = views_[i];
    view.name = sockets_[i].name;
    if (sockets_[i].listener != nullptr) view.local = sockets_[i].listener->local();
    for (const auto& shard : shards_) view.by_shard.push_back(&shard->listeners[i]);
  }
}

size_t KafkaServer::IndexOf(std::string_view name) const {
  size_t index = 0;
  while (index < sockets_.size() && sockets_[index].name != name) ++index;
  return index;
}

void KafkaServer::Configure(Shard& shard, size_t index, const ListenerOptions& listener) {
  DOHLE_CHECK(index <= shard.listeners.size());
  if (index == shard.listeners.size()) {
    Shard::ListenerState& added = shard.listeners.emplace_back();
    if (options_.metrics != nullptr)
      added.metrics = options_.metrics->ForListener(listener.name, shard.number);
  }
  shard.listeners[index].options = listener;
  if (listener.authentication != nullptr) uses_sasl_ = true;
}

Status KafkaServer::Listen(size_t index, const ListenerOptions& listener) {
  DOHLE_CHECK(kafka::UsesTls(listener.protocol) == (listener.secure != nullptr));
  auto accept = [this, index](std::unique_ptr<env::Connection> stream) { Accept(index, std::move(stream)); };
  auto listening = env_.transport.Listen(listener.endpoint, env_.executors, accept);
  if (!listening.ok()) {
    return MakeStatus(listening.status().code(), "Failed to start listener {} on {}: {}", listener.name,
                      ToString(listener.endpoint), Message(listening.status()));
  }
  DOHLE_CHECK(sockets_[index].listener == nullptr);
  sockets_[index].listener = std::move(*listening);
  PublishViews();
  return OkStatus();
}

env::Task<Status> KafkaServer::OpenListener(ListenerOptions listener) {
  DOHLE_CHECK(kafka::UsesSasl(listener.protocol) == (listener.authentication != nullptr));
  const size_t index = IndexOf(listener.name);
  if (index == sockets_.size()) {
    sockets_.push_back({listener.name, nullptr});
    quotas_.AddListener();
  }
  for (const auto& shard : shards_) {
    auto configure = [this, it = shard.get(), index, &listener] { Configure(*it, index, listener); };
    co_await env::CallOn(*shard->executor, configure);
  }
  auto listen = [this, index, &listener] { return Listen(index, listener); };
  const Status status = co_await env::RunBlocking<Status>(env_.blocking_pool, listen);
  if (!status.ok()) co_await CloseListener(listener.name);
  co_return status;
}

env::Task<void> KafkaServer::CloseListener(std::string name) {
  const size_t index = IndexOf(name);
  DOHLE_CHECK(index < sockets_.size());
  sockets_[index].listener = nullptr;
  PublishViews();
  for (const auto& shard : shards_) {
    auto close = [it = shard.get(), index] {
      it->listeners[index].options.closed = true;
      it->listeners[index].options.secure = nullptr;
      std::erase_if(it->waiting, [&](const PendingConnection& other) { return other.listener == index; });
      const auto clients = it->clients;
      for (const auto& [number, client] : clients) {
        if (client.listener == index) client.connection->Close(CloseReason::kShutdown);
      }
    };
    co_await env::CallOn(*shard->executor, close);
  }
}

Status KafkaServer::Start() {
  for (size_t i = 0; i < options_.listeners.size(); ++i) {
    const Status status = options_.listeners[i].closed ? OkStatus() : Listen(i, options_.listeners[i]);
    if (status.ok()) continue;
    for (Socket& socket : sockets_) socket.listener = nullptr;
    PublishViews();
    return status;
  }
  for (auto& shard : shards_) {
    Shard* it = shard.get();
    it->executor->Post([this, it] { RunMaintenance(*it); });
  }
  return OkStatus();
}

void KafkaServer::Serve(const Dispatcher& dispatcher) {
  dispatcher_ = &dispatcher;
  for (auto& shard : shards_) {
    Shard* it = shard.get();
    it->executor->Post([this, it] {
      it->serving = true;
      AdmitPending(*it);
    });
  }
}

std::vector<ListenerOptions> KafkaServer::local_listeners() const {
  std::vector<ListenerOptions> local;
  const MutexLock lock(mutex_);
  for (const ListenerView& view : views_) {
    if (view.local) local.push_back({view.name, *view.local});
  }
  return local;
}

KafkaServer::Shard& KafkaServer::ShardOf(env::Executor& executor) {
  for (auto& shard : shards_) {
    if (shard->executor == &executor) return *shard;
  }
  DOHLE_CHECK(false);
}

ConnectionLimits KafkaServer::Limits() const {
  ConnectionLimits limits = options_.connection_limits ? options_.connection_limits() : ConnectionLimits();
  // A connection to the inter-broker listener may displace a client only after it has authenticated.
  if (limits.all != INT32_MAX) limits.all += unproven_nodes_;
  return limits;
}

void KafkaServer::Accept(size_t listener, std::unique_ptr<env::Connection> stream) {
  Shard& shard = ShardOf(stream->executor());
  if (shard.stopping || shard.listeners[listener].options.closed) return;
  const auto waiting_on_all_shards = static_cast<int64_t>(shard.waiting.size() * shards_.size());
  if (!shard.serving && waiting_on_all_shards >= options_.max_descriptors) {
    shard.listeners[listener].metrics.CountClose(CloseReason::kConnectionLimit);
    return;
  }
  if (options_.throttle_address && !quotas_.IsExempt(listener)) {
    const absl::Duration delay = options_.throttle_address(stream->peer().host);
    if (delay > absl::ZeroDuration()) return HoldAndClose(shard, listener, std::move(stream), delay);
  }
  std::unique_ptr<SecureStream> secured;
  if (const SecureStreamFactory& wrap = shard.listeners[listener].options.secure)
    secured = wrap(std::move(stream));
  SecureStream* const secure = secured.get();
  if (secure != nullptr) stream = std::move(secured);
  shard.waiting.push_back(
      {listener, std::move(stream), shard.executor->clock().Now(), std::nullopt, "", secure});
  if (shard.serving) AdmitPending(shard);
}

void KafkaServer::HoldAndClose(Shard& shard, size_t listener, std::unique_ptr<env::Connection> stream,
                               absl::Duration delay) {
  log::LimitedWarning(
      "server", "Refused the connection from {}. Its address exceeds its quota connection_creation_rate.",
      ToString(stream->peer()));
  shard.listeners[listener].metrics.CountClose(CloseReason::kConnectionLimit);
  if (shard.held.size() >= kMaxWaitingConnections) return;
  const env::Connection* const key = stream.get();
  shard.held[key] = shard.executor->RunAfter(delay, [&shard, held = std::move(stream)] {
    held->Close();
    shard.held.erase(held.get());
  });
}

void KafkaServer::AdmitPending(Shard& shard) {
  if (shard.waiting.empty()) return;
  const ConnectionLimits limits = Limits();
  const env::MonotonicTime now = shard.executor->clock().Now();
  std::vector<size_t> waiting_of_listener(shard.listeners.size());
  std::vector<bool> too_fast(shard.listeners.size());
  for (PendingConnection& incoming : std::exchange(shard.waiting, {})) {
    size_t& before = waiting_of_listener[incoming.listener];
    if (before == 0) {
      if (TryAdmit(shard, incoming, limits, now)) continue;
      too_fast[incoming.listener] = *incoming.turn > now;
    } else if (too_fast[incoming.listener] && now - incoming.accepted_at > kMaxThrottledConnectionWait) {
      shard.listeners[incoming.listener].metrics.CountClose(CloseReason::kConnectionLimit);
      continue;
    }
    if (!too_fast[incoming.listener] && TryAdmitFollower(shard, incoming, limits)) continue;
    if (++before > kMaxWaitingConnections) {
      shard.listeners[incoming.listener].metrics.CountClose(CloseReason::kConnectionLimit);
      if (too_fast[incoming.listener]) continue;
      // The oldest connection is closed, because the newest may be a follower whose first request has not
      // arrived yet.
      shard.waiting.erase(
          std::find_if(shard.waiting.begin(), shard.waiting.end(),
                       [&](const PendingConnection& other) { return other.listener == incoming.listener; }));
    }
    shard.waiting.push_back(std::move(incoming));
  }
  if (quotas_.Exceeded(limits)) {
    for (auto& other : shards_) {
      Shard* it = other.get();
      it->executor->Post([this, it] { CloseExcess(*it); });
    }
  }
  if (shard.admission_timer != env::kNoTimer)
    shard.executor->Cancel(std::exchange(shard.admission_timer, env::kNoTimer));
  if (shard.waiting.empty()) return;
  WarnAboutWaitingConnections(shard, now);
  absl::Duration until_next_check = kAdmissionCheckInterval;
  for (const PendingConnection& incoming : shard.waiting) {
    if (incoming.turn > now) until_next_check = std::min(until_next_check, *incoming.turn - now);
  }
  shard.admission_timer = shard.executor->RunAfter(until_next_check, [this, &shard] {
    shard.admission_timer = env::kNoTimer;
    AdmitPending(shard);
  });
}

bool KafkaServer::TryAdmit(Shard& shard, PendingConnection& incoming, const ConnectionLimits& limits,
                           env::MonotonicTime now) {
  if (!incoming.turn) incoming.turn = quotas_.ReserveAdmissionTime(incoming.listener, limits, now);
  if (*incoming.turn > now) return false;
  const env::Endpoint& peer = incoming.stream->peer();
  switch (quotas_.Admit(incoming.listener, peer.host, limits)) {
    case ConnectionQuotas::Admission::kMustWait:
      return false;
    case ConnectionQuotas::Admission::kAddressLimitReached:
      log::LimitedWarning("server",
                          "Refused the connection from {}. Its address already has as many connections as "
                          "max.connections.per.ip allows.",
                          ToString(peer));
      shard.listeners[incoming.listener].metrics.CountClose(CloseReason::kConnectionLimit);
      return true;
    case ConnectionQuotas::Admission::kAdmitted:
      break;
  }
  MakeRoom(shard, incoming.listener, limits);
  Begin(shard, incoming);
  return true;
}

bool KafkaServer::TryAdmitFollower(Shard& shard, PendingConnection& incoming,
                                   const ConnectionLimits& limits) {
  if (!options_.trust_follower_greeting) return false;
  if (incoming.listener != InterBroker(options_) || quotas_.IsExempt(incoming.listener)) return false;
  // Any client can claim to be a follower, so the claim counts for nothing where peers must prove who they are.
  if (shard.listeners[incoming.listener].options.authentication != nullptr) return false;
  char bytes[kFollowerRequestPrefixBytes];
  // With TLS, the first request only arrives after the handshake.
  if (incoming.secure != nullptr) incoming.secure->BeginHandshake();
  if (const size_t missing = sizeof(bytes) - incoming.received.size(); missing > 0) {
    const env::IoResult got = incoming.stream->TryRead(bytes, missing);
    if (got.kind == env::IoResult::Kind::kDone) incoming.received.append(bytes, got.bytes);
  }
  if (!StartsWithFollowerRequest(incoming.received)) return false;
  // CloseExcess() restores the limit afterwards by closing the connection of a client.
  ConnectionLimits relaxed = limits;
  relaxed.all = INT32_MAX;
  const auto admission = quotas_.Admit(incoming.listener, incoming.stream->peer().host, relaxed);
  if (admission != ConnectionQuotas::Admission::kAdmitted) return false;
  MakeRoom(shard, incoming.listener, limits);
  Begin(shard, incoming);
  return true;
}

void KafkaServer::MakeRoom(Shard& shard, size_t listener, const ConnectionLimits& limits) {
  const bool exempt = quotas_.IsExempt(listener);
  int64_t max_connections = options_.max_descriptors / (quotas_.has_exempt_listener() ? 2 : 1);
  if (limits.all == INT32_MAX) max_connections = std::min(max_connections, kDefaultMaxOpenConnections);
  if (quotas_.ConnectionsInListenerGroup(listener) <= max_connections) return;
  std::vector<Client*> clients;
  std::vector<OpenConnection> connections;
  for (auto& [number, client] : shard.clients) {
    if (!client.counted || quotas_.IsExempt(client.listener) != exempt) continue;
    clients.push_back(&client);
    connections.push_back(Describe(*client.connection));
  }
  for (const size_t index : ChooseConnectionVictims(connections, 1 + clients.size() / kEvictedFraction)) {
    Client& victim = *clients[index];
    const std::string& host = victim.connection->info().client_host;
    log::LimitedWarning(
        "server",
        "Closing a connection from {} to make room for a new one, because {} connections are "
        "open. To allow more, raise the limit of open files (ulimit -n) and set max.connections.",
        host, max_connections);
    quotas_.Leave(victim.listener, host);
    Evict(victim);
  }
}

void KafkaServer::Evict(Client& client) {
  client.counted = false;
  client.connection->Close(CloseReason::kConnectionLimit);
}

void KafkaServer::WarnAboutWaitingConnections(Shard& shard, env::MonotonicTime now) {
  if (shard.last_warning != env::MonotonicTime() && now - shard.last_warning < kBetweenWarnings) return;
  shard.last_warning = now;
  const bool too_fast = std::any_of(shard.waiting.begin(), shard.waiting.end(),
                                    [&](const PendingConnection& incoming) { return incoming.turn > now; });
  if (too_fast) {
    log::Warning("server",
                 "New connections are being delayed, because clients connect faster than "
                 "max.connection.creation.rate allows.");
  } else {
    log::Warning(
        "server",
        "New connections must wait, because {} connections are open and max.connections has been reached.",
        quotas_.all());
  }
}

void KafkaServer::Begin(Shard& shard, PendingConnection& incoming) {
  const size_t listener = incoming.listener;
  Shard::ListenerState& by_listener = shard.listeners[listener];
  incoming.stream->SetBufferBytes(options_.send_buffer_bytes, options_.receive_buffer_bytes);
  ClientConnection::Options options{options_.max_frame_bytes,
                                    by_listener.options.name,
                                    &by_listener.metrics,
                                    &by_listener.responses_waiting,
                                    quotas_.IsExempt(listener) ? inter_broker_budget_ : client_budget_,
                                    node_budget_,
                                    options_.max_idle_time,
                                    env_.background_executor};
  options.authentication = by_listener.options.authentication;
  options.unauthenticated_budget = unauthenticated_budget_;
  if (options.authentication != nullptr && quotas_.IsExempt(listener)) {
    ++unproven_nodes_;
    options.on_authenticated = [this] { --unproven_nodes_; };
  }
  auto connection = std::make_shared<ClientConnection>(std::move(incoming.stream),
                                                       std::move(incoming.received), *dispatcher_, options);
  const uint64_t number = shard.accepted++;
  shard.clients.emplace(number, Client{connection, listener});
  ++by_listener.connections;
  connection->mutable_info().security_protocol = by_listener.options.protocol;
  const auto on_end = [this, &shard, number] { End(shard, number); };
  const RevocationCheckFactory& new_check = by_listener.options.new_revocation_check;
  if (incoming.secure == nullptr) {
    if (new_check) connection->mutable_info().is_revoked = new_check(std::nullopt);
    return connection->Start(on_end);
  }
  env::Spawn(*shard.executor, StartAfterHandshake(std::move(connection), incoming.secure, new_check, on_end));
}

void KafkaServer::End(Shard& shard, uint64_t number) {
  const auto client = shard.clients.find(number);
  DOHLE_CHECK(client != shard.clients.end());
  const size_t listener = client->second.listener;
  if (client->second.counted) quotas_.Leave(listener, client->second.connection->info().client_host);
  if (client->second.connection->awaits_authentication() && quotas_.IsExempt(listener)) --unproven_nodes_;
  --shard.listeners[listener].connections;
  shard.clients.erase(client);
}

std::vector<MemoryPoolSample> KafkaServer::MemoryPools() const {
  std::vector<MemoryPoolSample> pools;
  const auto add = [&](const char* name, const MemoryBudget& budget) {
    pools.push_back({name, budget.used_bytes(), budget.limit_bytes()});
  };
  const bool controller = options_.role == ListenerRole::kController;
  add(controller ? "controller" : "clients", *client_budget_);
  add(controller ? "quorum" : "followers", *node_budget_);
  if (quotas_.has_exempt_listener()) add("inter_broker", *inter_broker_budget_);
  if (uses_sasl_)
    add(controller ? "controller_unauthenticated" : "unauthenticated", *unauthenticated_budget_);
  return pools;
}

int64_t KafkaServer::requests_waiting() const {
  return client_budget_->waiting_requests() + inter_broker_budget_->waiting_requests() +
         node_budget_->waiting_requests();
}

int64_t KafkaServer::responses_waiting() const {
  int64_t waiting = 0;
  const MutexLock lock(mutex_);
  for (const ListenerView& view : views_) {
    for (const Shard::ListenerState* state : view.by_shard) waiting += state->responses_waiting.load();
  }
  return waiting;
}

std::vector<KafkaServer::Count> KafkaServer::ConnectionCounts() const {
  std::vector<Count> counts;
  const MutexLock lock(mutex_);
  for (size_t executor = 0; executor < shards_.size(); ++executor) {
    for (const ListenerView& view : views_)
      counts.push_back({view.name, static_cast<int>(executor), view.by_shard[executor]->connections.load()});
  }
  return counts;
}

void KafkaServer::RunMaintenance(Shard& shard) {
  if (shard.stopping) return;
  absl::Duration interval = kProgressCheckInterval;
  if (options_.max_idle_time >= absl::ZeroDuration())
    interval = std::clamp(options_.max_idle_time / 10, kMinMaintenanceInterval, kProgressCheckInterval);
  for (const Shard::ListenerState& listener : shard.listeners) {
    if (listener.options.authentication != nullptr || listener.options.new_revocation_check != nullptr)
      interval = std::min(interval, kSessionCheckInterval);
  }
  const env::MonotonicTime now = shard.executor->clock().Now();
  // A connection that is closed here leaves the map in a later turn of the event loop.
  for (const auto& [number, client] : shard.clients) client.connection->CheckProgress(now);
  CloseExcess(shard);
  log::ReportSuppressedLines(now);
  shard.maintenance_timer = shard.executor->RunAfter(interval, [this, &shard] { RunMaintenance(shard); });
}

void KafkaServer::CloseExcess(Shard& shard) {
  const ConnectionLimits limits = Limits();
  if (!quotas_.Exceeded(limits)) return;
  std::vector<Client*> clients;
  for (auto& [number, client] : shard.clients) {
    if (client.counted && !quotas_.IsExempt(client.listener)) clients.push_back(&client);
  }
  std::sort(clients.begin(), clients.end(), [](const Client* a, const Client* b) {
    return std::pair(a->connection->is_node(), a->connection->last_active()) <
           std::pair(b->connection->is_node(), b->connection->last_active());
  });
  for (Client* client : clients) {
    const ConnectionInfo& info = client->connection->info();
    if (!quotas_.ReleaseIfExceeded(client->listener, info.client_host, limits)) return;
    log::LimitedWarning("server",
                        "Closing a connection from {}, because there are more than max.connections allows.",
                        info.client_host);
    Evict(*client);
  }
}

env::Task<void> KafkaServer::RefreshClients(GrownTopic topic, absl::Duration delay) const {
  for (const auto& shard : shards_) {
    co_await env::CallOn(*shard->executor, [it = shard.get(), topic, delay] {
      for (const auto& [number, client] : it->clients) {
        const ConnectionInfo& info = client.connection->info();
        if (client.connection->is_node() || !info.usage.ShouldEnd(topic, info.client_software_name)) continue;
        it->executor->RunAfter(delay, [topic, weak = std::weak_ptr<ClientConnection>(client.connection)] {
          const auto connection = weak.lock();
          // The client may since have sent requests that it cannot repeat.
          if (connection != nullptr &&
              connection->info().usage.ShouldEnd(topic, connection->info().client_software_name))
            connection->Drain();
        });
      }
    });
  }
}

env::Task<void> KafkaServer::Stop() {
  for (Socket& socket : sockets_) socket.listener = nullptr;
  PublishViews();
  for (auto& shard : shards_) {
    co_await env::CallOn(*shard->executor, [it = shard.get()] {
      it->stopping = true;
      it->waiting.clear();
      for (const auto& [stream, timer] : std::exchange(it->held, {})) it->executor->Cancel(timer);
      for (env::TimerId* timer : {&it->maintenance_timer, &it->admission_timer}) {
        if (*timer != env::kNoTimer) it->executor->Cancel(std::exchange(*timer, env::kNoTimer));
      }
      const auto clients = it->clients;
      for (const auto& [number, client] : clients) client.connection->Close(CloseReason::kShutdown);
    });
  }
}

}  // namespace dohle::server
