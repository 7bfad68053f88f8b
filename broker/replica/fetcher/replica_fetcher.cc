#include "broker/replica/fetcher/replica_fetcher.h"

#include <fmt/format.h>

#include "lib/base/count_text.h"
#include "lib/base/error_cause.h"
#include "lib/base/log.h"
#include "lib/env/run_on.h"
#include "lib/env/sleep.h"
#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"

namespace dohle::replica {
namespace {

constexpr int64_t kFirstReconnectMs = 20;
// The fetcher closes the connection if the leader has not ended an interrupted fetch after this time.
constexpr absl::Duration kInterruptTimeout = absl::Milliseconds(200);
// A leader that runs Dohle always ends an interrupted fetch, so a late response means that the leader is
// overloaded. Reconnecting would add to its load. The fetcher therefore closes the connection to such a
// leader only when the response is overdue by this time.
constexpr int64_t kOverdueFetchMs = 5000;
// A fetcher that copies whole logs keeps its connection for this time after its last fetch. A large
// reassignment moves partitions in batches, and each batch would otherwise repeat the handshakes between all
// pairs of brokers.
constexpr int64_t kUnusedConnectionMs = 60'000;
constexpr int64_t kExpectedPartitionMs = 2000;

// The timeout for connecting to the leader. A host that has lost power does not reject connections, so an
// attempt only ends with this timeout. It is short, so that a new attempt reaches the leader soon after it
// has returned at the same address.
constexpr absl::Duration kConnectTimeout = absl::Seconds(2);
// Fetchers retry slow handshakes one at a time (see ConnectInTurn()). After this time, the next fetcher may
// begin although the current handshake continues, so that a frozen leader does not block the connections to
// other leaders.
constexpr int64_t kMaxHandshakeTurnMs = 4000;

// The maximum number of tiered partitions whose starting state is requested at once. The producer snapshot in
// each state can exceed 1 MiB, and the size of a response is limited.
constexpr size_t kMaxStartsPerRequest = 32;
constexpr absl::Duration kStartPollInterval = absl::Milliseconds(100);
constexpr absl::Duration kSyncRetryInterval = absl::Milliseconds(250);

constexpr int16_t k35Iv0 = 9, k35Iv1 = 10, k37Iv4 = 19, k39Iv0 = 21, k40Iv3 = 25, k41Iv1 = 27, k42Iv1 = 29;

// Replaces the record arrival times of `partition` with `times`, which come from its leader. Records that the
// replica has appended since the leader's response count as having arrived at `now_ms`.
env::Task<Status> AdoptArrivalTimes(Partition& partition, kafka::ArrivalTimes times, int64_t now_ms) {
  const auto adopt = [&](storage::Log& log, Offset) {
    times.Trim(log.log_start_offset().value(), log.log_end_offset().value());
    times.Add(log.log_end_offset().value(), now_ms, now_ms);
    log.history().arrivals = std::move(times);
    return OkStatus();
  };
  co_return co_await partition.WithLog(adopt, /*only_from_leader=*/false);
}

}  // namespace

int16_t ReplicaFetchVersion(int16_t metadata_version) {
  if (metadata_version >= k41Iv1) return 18;
  if (metadata_version >= k39Iv0) return 17;
  if (metadata_version >= k37Iv4) return 16;
  if (metadata_version >= k35Iv1) return 15;
  return metadata_version >= k35Iv0 ? 14 : 13;
}

int16_t ReplicaListOffsetsVersion(int16_t metadata_version) {
  if (metadata_version >= k42Iv1) return 11;
  if (metadata_version >= k40Iv3) return 10;
  if (metadata_version >= k39Iv0) return 9;
  return metadata_version >= k35Iv0 ? 8 : 7;
}

// ---- Calls from other threads

void ReplicaFetcher::Start() {
  executor_.Post([this, self = shared_from_this()] { env::Spawn(executor_, RunFetches(self)); });
}

void ReplicaFetcher::PostChanges(std::vector<Change> changes) {
  executor_.Post([this, self = shared_from_this(), changes = std::move(changes)] {
    changes_.insert(changes_.end(), changes.begin(), changes.end());
    Wake();
    if (std::ranges::any_of(changes, &Change::follow)) env::Spawn(executor_, InterruptFetch(self));
  });
}

env::Task<bool> ReplicaFetcher::ExpectPartition() {
  bool connected = false;
  co_await env::CallOn(executor_, [&] {
    expecting_until_ms_ = NowMs() + kExpectedPartitionMs;
    connected = !connecting_ && leader_.connected();
    Wake();
  });
  co_return connected;
}

env::Task<void> ReplicaFetcher::Stop() {
  auto stop = env::CallOn(executor_, [this, self = shared_from_this()] {
    stopped_ = true;
    partitions_.Stop();
    leader_.Close();
    if (start_client_) start_client_->Close();
    Wake();
  });
  co_await std::move(stop);
  co_await running_.WaitUntilIdle();
}

env::Task<FetcherView> ReplicaFetcher::View() {
  FetcherView view;
  co_await env::CallOn(executor_, [&] {
    view = partitions_.View();
    view.requests = requests_;
  });
  co_return view;
}

// ---- The fetch loop

env::Task<void> ReplicaFetcher::RunFetches([[maybe_unused]] std::shared_ptr<ReplicaFetcher> self) {
  const env::RunningTasks::Hold hold = running_.Take();
  FetchPlan& plan = partitions_.plan();
  while (!stopped_) {
    // If a kBulk fetcher cannot connect, it gives its partitions back to the regular fetchers. The leader may
    // refuse new connections although the existing ones still work.
    if (kind() == FetcherKind::kBulk && connect_failures_ > 0 && !leader_.connected())
      co_await partitions_.ReturnAll();
    if (partitions_.has_delayed_moves()) co_await partitions_.MoveAfterDelays();
    while (!changes_.empty()) {
      const std::vector<Change> changes = std::exchange(changes_, {});
      for (const Change& change : changes) co_await partitions_.Apply(change);
      plan.AllowLongWaits(options_.dohle_epoch_of(id_.first) ? options_.count_brokers() : 0);
    }
    if (stopped_) break;
    MaybeRunSyncs();
    if (const ReplicationQuota* quota = context_.quota) {
      const uint64_t version = quota->version();
      if (std::exchange(quota_version_, version) != version) plan.EndDelays();
    }
    const int64_t now_ms = NowMs();
    // WaitForPartitions() may close the connection, so it must not run during a connection attempt. The
    // aborted attempt would be reported as the loss of the leader.
    if (plan.empty() && !connecting_ && !copying_times_) {
      co_await WaitForPartitions();
      continue;
    }
    if (!plan.AnyReady(now_ms)) {
      co_await WaitForChange(plan.next_due_ms());
      continue;
    }
    const BrokerEpoch broker_epoch = options_.broker_epoch();
    if (broker_epoch < BrokerEpoch(0)) {
      // Nothing is fetched until this broker has registered. Without a broker epoch, the leader could not
      // distinguish this process from the previous one (KIP-903).
      co_await WaitForChange(std::nullopt);
      continue;
    }
    if (connecting_ || !leader_.connected()) {
      if (!connecting_ && connect_at_ms_ <= now_ms) {
        env::Spawn(executor_, OpenConnection(shared_from_this()));
        continue;
      }
      const std::optional<int64_t> until_ms = connecting_ ? std::nullopt : std::optional(connect_at_ms_);
      co_await WaitForChange(until_ms);
      continue;
    }
    partitions_.ConfirmStoredStarts();
    std::optional<kafka::FetchRequest> request = plan.Next(broker_epoch, now_ms);
    DOHLE_CHECK(request.has_value());
    request->max_bytes = std::min(request->max_bytes, partitions_.MaxResponseBytes());
    response_due_ms_ = now_ms + request->max_wait_ms;
    co_await FetchOnce(std::move(*request));
  }
}

env::Task<void> ReplicaFetcher::WaitForPartitions() {
  // The next fetch starts a new session, because the leader may evict an unused one.
  partitions_.plan().OnConnectionLost();
  if (NowMs() < expecting_until_ms_) {
    if (!leader_.connected() && connect_at_ms_ <= NowMs())
      env::Spawn(executor_, OpenConnection(shared_from_this()));
    co_await WaitForChange(expecting_until_ms_);
    co_return;
  }
  const int64_t until_ms = response_due_ms_ + kUnusedConnectionMs;
  // Only a fetcher that copies whole logs keeps an unused connection. Such a connection can break without
  // notice. The other fetchers serve in-sync replicas, so producers would have to wait until the failure is
  // detected.
  const bool copies = kind() == FetcherKind::kCopy;
  const auto is_reusable = [&] { return copies && NowMs() < until_ms && IsConnectedToDohle(); };
  if (is_reusable()) {
    co_await WaitForChange(until_ms);
    was_unused_ = is_reusable();
    if (!was_unused_) leader_.Disconnect();
  } else {
    leader_.Disconnect();
    co_await WaitForChange(std::nullopt);
  }
}

bool ReplicaFetcher::IsConnectedToDohle() const {
  return leader_.connected() && connected_epoch_ && connected_epoch_ == options_.dohle_epoch_of(id_.first);
}

void ReplicaFetcher::Wake() {
  if (change_ != nullptr) change_->Set(true);
}

env::Task<void> ReplicaFetcher::WaitForChange(std::optional<int64_t> until_ms) {
  if (!changes_.empty() || stopped_) co_return;
  absl::Duration time = absl::InfiniteDuration();
  if (until_ms) time = absl::Milliseconds(std::max<int64_t>(0, *until_ms - NowMs()));
  DOHLE_CHECK(change_ == nullptr);
  change_ = std::make_shared<env::OneShot<bool>>();
  co_await change_->WaitFor(time);
  change_ = nullptr;
}

// The method interrupts the fetch by sending an ApiVersions request, because a Dohle leader ends a long poll
// when another request arrives on the same connection. Apache Kafka does not, so WatchFetch() then closes the
// connection, which costs the fetch session and a new handshake.
env::Task<void> ReplicaFetcher::InterruptFetch([[maybe_unused]] std::shared_ptr<ReplicaFetcher> self) {
  if (!waiting_at_leader_ || !leader_.connected() || std::exchange(fetch_interrupted_, true)) co_return;
  WatchFetch();
  const kafka::VersionRange oldest{0, 0};
  (void)co_await leader_.Call<kafka::ApiVersionsResponse>(kafka::ApiVersionsRequest(), oldest);
}

void ReplicaFetcher::WatchFetch() {
  executor_.RunAfter(kInterruptTimeout, [this, self = shared_from_this(), watched = sent_fetches_] {
    if (stopped_ || !waiting_at_leader_ || sent_fetches_ != watched) return;
    DOHLE_CHECK(!connecting_);
    if (IsConnectedToDohle() && NowMs() < response_due_ms_ + kOverdueFetchMs) return WatchFetch();
    fetch_aborted_ = true;
    leader_.Disconnect();
  });
}

env::Task<void> ReplicaFetcher::FetchOnce(kafka::FetchRequest request) {
  const int16_t version = ReplicaFetchVersion(options_.metadata_version());
  const kafka::VersionRange only_version{version, version};
  // A fetch session allows only one request in flight.
  DOHLE_CHECK(!waiting_at_leader_ && !connecting_);
  waiting_at_leader_ = true;
  fetch_interrupted_ = fetch_aborted_ = false;
  ++sent_fetches_;
  // The network may have dropped the connection silently while it was unused.
  if (std::exchange(was_unused_, false)) WatchFetch();
  auto reply = co_await leader_.Call<kafka::FetchResponse>(std::move(request), only_version);
  waiting_at_leader_ = false;
  if (!reply.ok()) {
    if (!fetch_aborted_) ReportLeaderLost();
    OnConnectionLost("fetch request", reply.status());
    co_return;
  }
  fetch_aborted_ = false;
  ++requests_;
  if (options_.on_leader_response) options_.on_leader_response(id_.first);
  const kafka::FetchResponse& response = reply->message;
  const SessionResult session = partitions_.plan().OnResponse(response);
  if (session == SessionResult::kBackOff) {
    const auto error = static_cast<kafka::ErrorCode>(response.error_code);
    OnConnectionLost("fetch request", UnavailableError("{}", kafka::Name(error)));
  }
  if (session != SessionResult::kOk) co_return;
  connect_failures_ = 0;
  co_await partitions_.HandleResponse(response, pending_truncations_);
  MaybeRunStarts();
  if (!stopped_ && partitions_.has_late_copies() && !std::exchange(copying_times_, true))
    env::Spawn(executor_, CopyArrivalTimes(shared_from_this()));
  if (stopped_ || pending_truncations_.empty() || std::exchange(truncating_, true)) co_return;
  env::Spawn(executor_, RunTruncations(shared_from_this()));
}

// Asks the leader when the records that replicas have just copied originally arrived. The consumer lag in
// seconds is computed from these times, so a reassigned replica without them would understate the lag once it
// leads. A failed request is not repeated, because replication does not depend on the times. Apache Kafka
// ignores the request's `history_format` and returns no times.
env::Task<void> ReplicaFetcher::CopyArrivalTimes([[maybe_unused]] std::shared_ptr<ReplicaFetcher> self) {
  const env::RunningTasks::Hold hold = running_.Take();
  while (partitions_.has_late_copies() && leader_.connected()) {
    const auto copies = partitions_.TakeLateCopies();
    kafka::ListOffsetsRequest request;
    request.replica_id = options_.node_id.value();
    request.history_format = kafka::Text(kafka::PartitionHistory::kFormat);
    for (const auto& [name, partition] : copies) {
      if (request.topics.empty() || request.topics.back().name.view() != name.topic)
        request.topics.emplace_back().name = name.topic;
      request.topics.back().partitions.push_back(
          {.partition_index = name.partition.value(), .timestamp = -1});
    }
    const int16_t version = ReplicaListOffsetsVersion(options_.metadata_version());
    const kafka::VersionRange only_version{version, version};
    const int64_t sent_ms = executor_.clock().WallTimeMs();
    const auto reply = co_await leader_.Call<kafka::ListOffsetsResponse>(std::move(request), only_version);
    if (!reply.ok()) break;
    const int64_t received_ms = executor_.clock().WallTimeMs();
    for (const auto& topic : reply->message.topics) {
      for (const auto& result : topic.partitions) {
        const auto copy =
            copies.find({std::string(topic.name.view()), PartitionIndex(result.partition_index)});
        auto history = kafka::PartitionHistory::ParseResponse(result.history ? result.history->view() : "",
                                                              sent_ms, received_ms);
        if (copy == copies.end() || !history) continue;
        const int64_t now_ms = executor_.clock().WallTimeMs();
        (co_await AdoptArrivalTimes(*copy->second, std::move(history->arrivals), now_ms)).IgnoreError();
      }
    }
  }
  copying_times_ = false;
  Wake();
}

// ---- The connection

kafka::client::NodeClientOptions ReplicaFetcher::ClientOptions() const {
  kafka::client::ConnectionOptions options;
  options.client_id = fmt::format("broker-{}-fetcher-{}", options_.node_id.value(), id_.second);
  options.request_timeout = absl::Milliseconds(options_.replica_socket_timeout_ms);
  options.connect_timeout = std::min(kConnectTimeout, options.request_timeout);
  // A response can exceed its size limit by one batch, and no batch is larger than socket.request.max.bytes.
  options.max_response_bytes = static_cast<size_t>(options_.replica_fetch_response_max_bytes) +
                               static_cast<size_t>(options_.socket_request_max_bytes);
  // The client does not negotiate API versions, because they follow from metadata.version. It needs no
  // reconnect backoff either, because the fetcher has its own, which also counts failed fetches.
  return {.connection = options, .negotiation = kafka::client::Negotiation::kNone};
}

// Connects in a separate coroutine, so that an unresponsive host does not delay changes.
env::Task<void> ReplicaFetcher::OpenConnection([[maybe_unused]] std::shared_ptr<ReplicaFetcher> self) {
  DOHLE_CHECK(!connecting_ && !waiting_at_leader_);
  partitions_.plan().OnConnectionLost();
  const bool is_needed = !partitions_.plan().empty() && options_.endpoint_of(id_.first);
  connecting_ = true;
  env::Task<Status> attempt = handshake_was_slow_ && !leader_.connecting() ? ConnectInTurn() : Connect();
  const Status connected = co_await std::move(attempt);
  connecting_ = false;
  if (stopped_) co_return;
  if (!leader_.connecting()) handshake_was_slow_ = CauseOf(connected) == ErrorCause::kSlowHandshake;
  if (!connected.ok()) {
    OnConnectionLost("connection", connected);
    if (is_needed && !absl::IsCancelled(connected)) ReportLeaderLost();
  }
  Wake();
}

env::Task<Status> ReplicaFetcher::Connect() {
  leader_.SetEndpoint(options_.endpoint_of(id_.first));
  connected_epoch_ = options_.dohle_epoch_of(id_.first);
  return leader_.Connect();
}

env::Task<Status> ReplicaFetcher::ConnectInTurn() {
  // The task keeps its own reference to the lane. Stop() does not wait for this task, so `context_` may be
  // destroyed while the task waits.
  const std::shared_ptr<env::Lane> lane = context_.slow_handshakes;
  const env::LaneGuard in_lane = co_await lane->Enter();
  if (stopped_ || (partitions_.plan().empty() && NowMs() >= expecting_until_ms_))
    co_return absl::CancelledError("no partition needs the connection");
  const int64_t until_ms = NowMs() + kMaxHandshakeTurnMs;
  Status connected = co_await Connect();
  while (leader_.connecting() && NowMs() < until_ms) connected = co_await leader_.Connect();
  co_return connected;
}

void ReplicaFetcher::OnConnectionLost(std::string_view what, const Status& cause) {
  // A handshake that is still in progress is not aborted, so that the next attempt can continue it.
  if (!leader_.connecting()) leader_.Disconnect();
  partitions_.plan().OnConnectionLost();
  if (stopped_ || std::exchange(fetch_aborted_, false)) return;
  connect_at_ms_ =
      NowMs() +
      Backoff::FromMs(kFirstReconnectMs, options_.replica_fetch_backoff_ms).DelayMs(connect_failures_);
  if (connect_failures_++ == 0 && !partitions_.plan().empty()) {
    log::Warning("replica",
                 "Cannot replicate {1} from leader {2}, because the {0} failed: {3}. Retrying "
                 "until the leader responds or changes.",
                 what, CountText(partitions_.plan().size(), "partition"), id_.first.value(), Message(cause));
  }
}

void ReplicaFetcher::ReportLeaderLost() {
  if (!stopped_ && options_.on_leader_lost) options_.on_leader_lost(id_.first);
}

// ---- Syncs

void ReplicaFetcher::MaybeRunSyncs() {
  if (partitions_.has_unsynced() && !std::exchange(syncing_, true))
    env::Spawn(executor_, RunSyncs(shared_from_this()));
}

env::Task<void> ReplicaFetcher::RunSyncs([[maybe_unused]] std::shared_ptr<ReplicaFetcher> self) {
  const env::RunningTasks::Hold hold = running_.Take();
  while (partitions_.has_unsynced() && !stopped_) {
    const bool succeeded = co_await partitions_.SyncHeld();
    Wake();
    if (!succeeded && !stopped_) co_await env::Sleep(kSyncRetryInterval);
  }
  syncing_ = false;
}

// ---- Truncations

env::Task<void> ReplicaFetcher::RunTruncations([[maybe_unused]] std::shared_ptr<ReplicaFetcher> self) {
  const env::RunningTasks::Hold hold = running_.Take();
  while (!pending_truncations_.empty() && !stopped_) {
    DOHLE_CHECK(truncating_);
    std::vector<PendingTruncation> truncations = std::exchange(pending_truncations_, {});
    Status listed = co_await ListOffsets(truncations, LogBound::kEnd);
    if (listed.ok()) listed = co_await ListOffsets(truncations, LogBound::kStart);
    co_await partitions_.Truncate(std::move(truncations), std::move(listed));
    MaybeRunStarts();
    Wake();
  }
  truncating_ = false;
}

void ReplicaFetcher::MaybeRunStarts() {
  if (stopped_ || start_client_ || partitions_.pending_starts().empty()) return;
  start_client_.emplace(context_.transport, executor_, ClientOptions());
  env::Spawn(executor_, RunStarts(shared_from_this()));
}

env::Task<void> ReplicaFetcher::RunStarts([[maybe_unused]] std::shared_ptr<ReplicaFetcher> self) {
  const env::RunningTasks::Hold hold = running_.Take();
  std::vector<PendingTruncation>& waiting = partitions_.pending_starts();
  while (!waiting.empty() && !stopped_) {
    std::vector<PendingTruncation> starts = std::exchange(waiting, {});
    start_client_->SetEndpoint(options_.endpoint_of(id_.first));
    const int16_t version = ReplicaListOffsetsVersion(options_.metadata_version());
    const kafka::VersionRange only_version{version, version};
    Status listed;
    for (size_t i = 0; i < starts.size() && listed.ok(); i += kMaxStartsPerRequest) {
      const auto part = std::span(starts).subspan(i, std::min(kMaxStartsPerRequest, starts.size() - i));
      kafka::ListOffsetsRequest request = MakeStartRequest(options_.node_id, part);
      const auto reply =
          co_await start_client_->Call<kafka::ListOffsetsResponse>(std::move(request), only_version);
      listed = reply.status();
      if (reply.ok()) ApplyStartResponse(reply->message, part);
    }
    std::vector<PendingTruncation> decided;
    for (PendingTruncation& start : starts) {
      const bool waits = listed.ok() && absl::IsUnavailable(start.starting_state.status());
      (waits ? waiting : decided).push_back(std::move(start));
    }
    co_await partitions_.Truncate(std::move(decided), std::move(listed));
    Wake();
    if (!waiting.empty() && !stopped_) co_await env::Sleep(kStartPollInterval);
  }
  start_client_.reset();
}

env::Task<Status> ReplicaFetcher::ListOffsets(std::vector<PendingTruncation>& truncations, LogBound bound) {
  kafka::ListOffsetsRequest request = MakeBoundsRequest(options_.node_id, truncations, bound);
  if (request.topics.empty()) co_return OkStatus();
  if (!leader_.connected()) co_return UnavailableError("there is no connection to the leader");
  const int16_t version = ReplicaListOffsetsVersion(options_.metadata_version());
  const kafka::VersionRange only_version{version, version};
  const auto reply = co_await leader_.Call<kafka::ListOffsetsResponse>(std::move(request), only_version);
  if (reply.ok()) ApplyBoundsResponse(reply->message, bound, truncations);
  co_return reply.status();
}

}  // namespace dohle::replica
