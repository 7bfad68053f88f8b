#include "broker/replica/replica_fetcher.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "lib/base/log.h"

namespace dohle::replica {
namespace {

using kafka::ErrorCode;
using kafka::FetchRequest;
using kafka::FetchResponse;

constexpr int64_t kFirstReconnectMs = 20;
constexpr int kMaxBackoffDoublings = 16;
// The minimum interval between two fetches that are aborted for new partitions. Each abort discards the fetch
// session.
constexpr int64_t kAbortIntervalMs = 200;

// A throttled fetcher limits its response size, so that it needs at least this many responses per second to
// reach the rate.
constexpr int64_t kThrottledResponsesPerSecond = 20;

// A host that has lost power does not reject connections. The timeout is short, so that a new attempt reaches
// the leader soon after it has returned at the same address.
constexpr absl::Duration kConnectTimeout = absl::Seconds(2);

constexpr int16_t k35Iv0 = 9, k35Iv1 = 10, k37Iv4 = 19, k39Iv0 = 21, k40Iv3 = 25, k41Iv1 = 27, k42Iv1 = 29;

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

ReplicaFetcher::ReplicaFetcher(FetcherContext& context, env::Executor& executor, NodeId leader, int index,
                               bool copies)
    : context_(context),
      options_(context.options),
      executor_(executor),
      leader_(leader),
      index_(index),
      copies_(copies),
      plan_(context.options.plan) {}

int64_t ReplicaFetcher::NowMs() const { return executor_.clock().Now().nanoseconds() / 1'000'000; }
int64_t ReplicaFetcher::WallTimeMs() const { return executor_.clock().WallTimeMs(); }

// ---- Calls from other threads

void ReplicaFetcher::Start() {
  executor_.Post([self = shared_from_this()] {
    self->started_ = true;
    ++self->running_;
    env::Spawn(self->executor_, Run(self));
  });
}

void ReplicaFetcher::PostChanges(std::vector<Change> changes) {
  executor_.Post([self = shared_from_this(), changes = std::move(changes)]() mutable {
    self->Accept(std::move(changes));
  });
}

env::Task<void> ReplicaFetcher::Stop() {
  executor_.Post([self = shared_from_this()] {
    self->stopped_ = true;
    if (self->connection_ != nullptr) self->connection_->Close();
    if (self->change_ != nullptr) self->change_->Set(true);
    if (self->running_ == 0) self->ended_->Set(true);
  });
  co_await ended_->WaitForever();
}

env::Task<FetcherView> ReplicaFetcher::View() {
  auto seen = std::make_shared<env::OneShot<FetcherView>>();
  executor_.Post([self = shared_from_this(), seen] {
    FetcherView view;
    view.leader = self->leader_;
    view.index = self->index_;
    view.partitions = self->plan_.size();
    view.failed_partitions = self->plan_.failed();
    view.max_lag = self->plan_.max_lag();
    view.requests = self->requests_;
    view.bytes = self->bytes_;
    for (const auto& [key, partition] : self->partitions_) {
      const int64_t lag = self->plan_.lag(key);
      if (lag >= 0) view.lags.emplace_back(partition->name(), lag);
    }
    seen->Set(std::move(view));
  });
  auto view = co_await seen->WaitForever();
  co_return std::move(*view);
}

// ---- Changes of the partitions

void ReplicaFetcher::Accept(std::vector<Change> changes) {
  const bool newcomers =
      std::any_of(changes.begin(), changes.end(), [](const Change& change) { return change.follow; });
  if (changes_.empty()) {
    changes_ = std::move(changes);
  } else {
    std::move(changes.begin(), changes.end(), std::back_inserter(changes_));
  }
  if (change_ != nullptr) change_->Set(true);
  if (newcomers) AbortFetch();
}

void ReplicaFetcher::AbortFetch() {
  if (!waiting_at_leader_ || fetch_aborted_) return;
  const int64_t now_ms = NowMs();
  const int64_t due_ms = broke_off_ms_ + kAbortIntervalMs;
  if (due_ms > now_ms) {
    if (std::exchange(abort_scheduled_, true)) return;
    executor_.RunAfter(absl::Milliseconds(due_ms - now_ms), [self = shared_from_this()] {
      self->abort_scheduled_ = false;
      if (!self->changes_.empty() && !self->stopped_) self->AbortFetch();
    });
    return;
  }
  broke_off_ms_ = now_ms;
  fetch_aborted_ = true;
  connection_->Close();
}

env::Task<void> ReplicaFetcher::ApplyChanges() {
  while (!changes_.empty()) {
    const std::vector<Change> changes = std::exchange(changes_, {});
    for (const Change& change : changes) {
      const TopicIdPartition key{change.partition->topic_id(), change.partition->name().partition};
      FetchPosition position;
      if (change.follow) position = co_await change.partition->FollowPosition();
      // The change for the newer epoch is still to come, and it may go to another fetcher. This stale change
      // is skipped, so that two fetchers never replicate the same partition.
      if (change.leader_epoch != kNoLeaderEpoch && position.leader_epoch > change.leader_epoch) continue;
      if (position.leader == leader_) {
        plan_.Follow(key, position);
        partitions_[key] = change.partition;
      } else if (const auto found = partitions_.find(key);
                 found != partitions_.end() && found->second == change.partition) {
        plan_.Forget(key);
        partitions_.erase(found);
      }
    }
  }
}

env::Task<void> ReplicaFetcher::WaitForChange(std::optional<int64_t> until_ms) {
  if (!changes_.empty() || stopped_) co_return;
  absl::Duration time = absl::InfiniteDuration();
  if (until_ms) time = absl::Milliseconds(std::max<int64_t>(0, *until_ms - NowMs()));
  change_ = std::make_shared<env::OneShot<bool>>();
  const auto change = change_;
  co_await change->WaitFor(time);
  change_ = nullptr;
}

// ---- The fetch loop

env::Task<void> ReplicaFetcher::Run(std::shared_ptr<ReplicaFetcher> self) {
  ReplicaFetcher& me = *self;
  while (!me.stopped_) {
    if (!me.changes_.empty()) co_await me.ApplyChanges();
    if (me.stopped_) break;
    if (const ReplicationQuota* quota = me.context_.quota) {
      const uint64_t version = quota->version();
      if (std::exchange(me.quota_version_, version) != version) me.plan_.EndDelays();
    }
    const int64_t now_ms = me.NowMs();
    if (!me.plan_.AnyReady(now_ms)) {
      if (me.plan_.empty()) me.connection_ = nullptr;
      co_await me.WaitForChange(me.plan_.next_due_ms());
      continue;
    }
    const BrokerEpoch broker_epoch = me.options_.broker_epoch();
    if (broker_epoch < BrokerEpoch(0)) {
      // Without a broker epoch, the leader could not distinguish this process from the previous one
      // (KIP-903).
      co_await me.WaitForChange(std::nullopt);
      continue;
    }
    if (me.connection_ == nullptr || me.connection_->closed()) {
      if (!me.connecting_ && me.connect_at_ms_ <= now_ms) {
        me.Connect();
      } else if (me.connecting_) {
        co_await me.WaitForChange(std::nullopt);
      } else {
        co_await me.WaitForChange(me.connect_at_ms_);
      }
      continue;
    }
    std::optional<FetchRequest> request = me.plan_.Next(broker_epoch, now_ms);
    request->max_bytes = std::min(request->max_bytes, me.MaxResponseBytes());
    co_await me.FetchOnce(std::move(*request));
  }
  me.connection_ = nullptr;
  me.Ended();
}

void ReplicaFetcher::Ended() {
  if (--running_ == 0 && stopped_) ended_->Set(true);
}

// Connects in a separate coroutine, so that an unresponsive host delays neither changes nor Stop().
void ReplicaFetcher::Connect() {
  connection_ = nullptr;
  plan_.OnConnectionLost();
  std::optional<env::Endpoint> endpoint = options_.endpoint_of(leader_);
  if (!endpoint) {
    OnConnectionLost("connection",
                     MakeStatus(StatusCode::kUnavailable, "the metadata contains no address for the leader"));
    return;
  }
  kafka::client::ConnectionOptions options;
  options.client_id = fmt::format("broker-{}-fetcher-{}", options_.plan.node_id.value(), index_);
  options.connect_timeout = std::min(kConnectTimeout, options_.socket_timeout);
  options.request_timeout = options_.socket_timeout;
  options.max_response_bytes =
      static_cast<size_t>(options_.plan.response_max_bytes) + static_cast<size_t>(options_.max_batch_bytes);
  connecting_ = true;
  env::Spawn(executor_, Open(shared_from_this(), std::move(*endpoint), std::move(options)));
}

env::Task<void> ReplicaFetcher::Open(std::shared_ptr<ReplicaFetcher> self, env::Endpoint endpoint,
                                     kafka::client::ConnectionOptions options) {
  auto opened = co_await kafka::client::BrokerConnection::Open(self->context_.transport, self->executor_,
                                                               std::move(endpoint), std::move(options));
  self->connecting_ = false;
  if (self->stopped_) co_return;
  if (opened.ok()) {
    self->connection_ = std::move(*opened);
  } else {
    self->OnConnectionLost("connection", opened.status());
    self->ReportLeaderLost();
  }
  if (self->change_ != nullptr) self->change_->Set(true);
}

void ReplicaFetcher::OnConnectionLost(std::string_view what, const Status& cause) {
  connection_ = nullptr;
  plan_.OnConnectionLost();
  if (stopped_) return;
  if (std::exchange(fetch_aborted_, false)) return;
  const int64_t delay_ms = std::min<int64_t>(
      options_.plan.backoff_ms, kFirstReconnectMs << std::min(connect_failures_, kMaxBackoffDoublings));
  connect_at_ms_ = NowMs() + delay_ms;
  if (connect_failures_++ == 0) {
    log::Warning("replica",
                 "Cannot replicate {1} partitions from leader {2}, because the {0} failed: {3}. Retrying "
                 "until the leader responds or changes.",
                 what, plan_.size(), leader_.value(), Message(cause));
  }
}

void ReplicaFetcher::ReportLeaderLost() {
  if (!stopped_ && options_.on_leader_lost) options_.on_leader_lost(leader_);
}

env::Task<void> ReplicaFetcher::FetchOnce(FetchRequest request) {
  const int16_t version = ReplicaFetchVersion(options_.metadata_version());
  waiting_at_leader_ = true;
  fetch_aborted_ = false;
  auto answer = co_await connection_->Call<FetchResponse>(std::move(request), version);
  waiting_at_leader_ = false;
  if (!answer.ok()) {
    if (!fetch_aborted_) ReportLeaderLost();
    OnConnectionLost("fetch request", answer.status());
    co_return;
  }
  fetch_aborted_ = false;
  ++requests_;
  if (options_.on_leader_response) options_.on_leader_response(leader_);
  const FetchResponse& response = answer->message;
  switch (plan_.OnResponse(response)) {
    case SessionResult::kOk:
      connect_failures_ = 0;
      co_await HandleFetchResponse(response);
      co_return;
    case SessionResult::kNewSession:
      co_return;
    case SessionResult::kBackOff:
      OnConnectionLost("fetch request", MakeStatus(StatusCode::kUnavailable, "{}",
                                                   kafka::Name(static_cast<ErrorCode>(response.error_code))));
      co_return;
  }
}

env::Task<void> ReplicaFetcher::HandleFetchResponse(const FetchResponse& response) {
  for (const auto& topic : response.responses) {
    for (const auto& data : topic.partitions) {
      if (stopped_) co_return;
      const TopicIdPartition key{topic.topic_id, PartitionIndex(data.partition_index)};
      const FetchAction verdict = plan_.HandlePartitionResponse(topic.topic_id, data, NowMs());
      switch (verdict.kind) {
        case FetchAction::Kind::kAppend:
          co_await Append(key, verdict, data);
          break;
        case FetchAction::Kind::kTruncate:
        case FetchAction::Kind::kFindOffsets:
          pending_truncations_.push_back(
              {key, partitions_.at(key), *plan_.Position(key), verdict, kNoOffset, kNoOffset});
          break;
        default:
          if (verdict.error != ErrorCode::kNone) LogLeaderError(key, verdict);
      }
    }
  }
  if (pending_truncations_.empty() || std::exchange(truncating_, true)) co_return;
  ++running_;
  env::Spawn(executor_, RunTruncations(shared_from_this()));
}

env::Task<void> ReplicaFetcher::Append(TopicIdPartition key, FetchAction verdict,
                                       const FetchResponse::PartitionData& data) {
  const std::shared_ptr<Partition> partition = partitions_.at(key);
  const std::string_view records = data.records ? data.records->contiguous() : std::string_view();
  Status appended;
  if (partition->pending_checkpoint_token() != 0)
    appended = co_await WritePendingCheckpoints(partition->directory_id());
  if (appended.ok()) appended = co_await AppendTo(*partition, verdict.leader_epoch, data);
  if (absl::IsInvalidArgument(appended)) {
    appended = co_await RestartAtFirstBatch(*partition, verdict.leader_epoch, data);
    if (appended.ok()) appended = co_await AppendTo(*partition, verdict.leader_epoch, data);
  }
  if (!appended.ok()) {
    ReportFailure(key, *partition, verdict.leader_epoch, "append", appended);
    co_return;
  }
  const FetchPosition position = co_await partition->FollowPosition();
  if (position.leader != leader_) co_return;
  bytes_ += static_cast<int64_t>(records.size());
  if (!records.empty()) context_.counters.bytes.Increment(records.size());
  if (position.being_added) context_.counters.reassignment_bytes.Increment(records.size());
  plan_.MoveTo(key, position, Offset(data.high_watermark));
  if (context_.quota != nullptr && context_.quota->IsThrottled(partition->name()))
    Throttle(key, records.size());
  // A lag of zero does not prove that the copy is complete, because the high watermark stalls while too few
  // replicas are in sync, although the log keeps growing. The response must also be far from full.
  const bool last = records.size() < static_cast<size_t>(options_.plan.partition_max_bytes) / 2;
  if (copies_ && last && plan_.lag(key) == 0) co_await context_.end_copy(id(), partition);
}

env::Task<Status> ReplicaFetcher::AppendTo(Partition& partition, LeaderEpoch leader_epoch,
                                           const FetchResponse::PartitionData& data) {
  const std::string_view records = data.records ? data.records->contiguous() : std::string_view();
  const std::span<const char> batches(records.data(), records.size());
  return partition.AppendFetched(leader_epoch, batches, Offset(data.high_watermark),
                                 Offset(data.log_start_offset), WallTimeMs());
}

// The quota is charged only after a response has arrived. The first responses arrive from all leaders at
// once, so their size is limited.
int32_t ReplicaFetcher::MaxResponseBytes() const {
  if (!copies_ || context_.quota == nullptr) return INT32_MAX;
  const int64_t share = context_.quota->bytes_per_second() / kThrottledResponsesPerSecond;
  return static_cast<int32_t>(std::clamp<int64_t>(share, options_.plan.partition_max_bytes, INT32_MAX));
}

void ReplicaFetcher::Throttle(const TopicIdPartition& key, size_t bytes) {
  const bool caught_up = plan_.lag(key) == 0;
  // The regular traffic of a replica that has caught up is not charged, so that full copies get the whole
  // rate.
  if (caught_up && !copies_) return;
  const int64_t now_ms = NowMs();
  const int64_t free_at_ms = context_.quota->Record(bytes, now_ms);
  if (free_at_ms <= now_ms || caught_up) return;
  plan_.DelayUntil(key, plan_.Position(key)->leader_epoch, free_at_ms);
}

void ReplicaFetcher::ReportFailure(const TopicIdPartition& key, const Partition& partition,
                                   LeaderEpoch leader_epoch, std::string_view what, const Status& cause) {
  if (absl::IsFailedPrecondition(cause)) {
    // The replica is no longer a follower in this epoch. The fetcher will receive the corresponding change
    // soon.
    plan_.Fail(key, leader_epoch);
    return;
  }
  if (env::IsDeviceFailure(cause)) {
    plan_.Fail(key, leader_epoch);
  } else {
    plan_.Delay(key, leader_epoch, NowMs());
  }
  if (const auto suppressed = failures_.Admit(NowMs())) {
    log::Error("replica", "Cannot replicate {0} from leader {2}, because the {1} failed: {3}{4}",
               ToString(partition.name()), what, leader_.value(), Message(cause),
               *suppressed == 0 ? "" : fmt::format(" ({} similar messages were suppressed)", *suppressed));
  }
}

void ReplicaFetcher::LogLeaderError(const TopicIdPartition& key, const FetchAction& verdict) {
  // A few errors are normal during a leader change.
  if (plan_.attempts(key) <= 3) return;
  const auto suppressed = refusals_.Admit(NowMs());
  if (!suppressed) return;
  log::Warning("replica", "Cannot replicate {}, because leader {} responds with {} in leader epoch {}{}.",
               ToString(partitions_.at(key)->name()), leader_.value(), kafka::Name(verdict.error),
               verdict.leader_epoch.value(),
               *suppressed == 0 ? "" : fmt::format(" ({} similar messages were suppressed)", *suppressed));
}

}  // namespace dohle::replica
