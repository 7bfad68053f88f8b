// Implements the leader's methods of Partition.
#include <optional>
#include <utility>

#include "broker/replica/partition.h"
#include "broker/replica/rules.h"
#include "broker/replica/safe_end.h"
#include "lib/base/log.h"
#include "lib/kafka/record_batch.h"

namespace dohle::replica {
namespace {

// The delay before a proposal is sent again after an unexpected error.
constexpr absl::Duration kProposeAgainAfter = absl::Seconds(1);

Status NotCommittedInTime(const TopicPartition& name, Offset end) {
  return MakeStatus(StatusCode::kDeadlineExceeded, "{} was not replicated up to offset {} in time",
                    ToString(name), end.value());
}

// Returns the producer and sequence number of the first batch if it comes from an idempotent producer. A
// client sends only one batch for each partition in a request.
std::optional<ProducerSequence> SequenceOf(std::span<const char> batches) {
  const auto batch = kafka::BatchCursor({batches.data(), batches.size()}).Next();
  if (!batch || !batch->has_producer_id() || batch->is_control()) return std::nullopt;
  return ProducerSequence{batch->producer_id(), batch->producer_epoch(), batch->base_sequence()};
}

Status TooFewReplicas(StatusCode code, const TopicPartition& name) {
  return MakeStatus(code, "{} has fewer in-sync replicas than min.insync.replicas requires", ToString(name));
}

}  // namespace

LeaderView Partition::View() const {
  LeaderView view;
  view.log_end_offset = log_->log_end_offset();
  view.high_watermark = high_watermark_;
  view.min_in_sync_replicas = log_->config().min_in_sync_replicas;
  if (replication_ != nullptr) view.now_ms = replication_->clock->Now().nanoseconds() / 1'000'000;
  return view;
}

BrokerState Partition::StateOf(NodeId broker) const {
  return replication_ == nullptr ? BrokerState{} : replication_->broker_state(broker);
}

env::Task<StatusOr<LeadershipChange>> Partition::SetLeadership(Leadership leadership) {
  LeadershipChange change;
  Notifications notifications;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (gone() && offline_.ok()) co_return UnavailablePartitionError();
    if (gone()) co_return change;
    const auto age = [](const Leadership& of) { return std::pair(of.leader_epoch, of.partition_epoch); };
    if (age(leadership) < age(leadership_)) co_return change;
    const bool new_epoch = leadership.leader_epoch != leadership_.leader_epoch;
    if (new_epoch) {
      change.leader = leadership.leader;
      change.leader_epoch = leadership.leader_epoch;
      change.kind =
          leadership.leader == node_id_ ? LeadershipChange::Kind::kLeader : LeadershipChange::Kind::kFollower;
      change.copies = copying_ = IsCopying(leadership);
      notifications.to_wake = consumers_.Live();
    }
    if (leadership.leader == node_id_ && new_epoch) {
      DOHLE_CO_RETURN_IF_ERROR(log_->AssignEpochStart(leadership.leader_epoch, log_->log_end_offset()));
    }
    TakeLeadership(std::move(leadership), new_epoch, notifications);
  }
  Notify(std::move(notifications));
  co_return change;
}

bool Partition::IsCopying(const Leadership& leadership) const {
  const bool begins = !log_->has_files() || Contains(leadership.adding_replicas, node_id_);
  return !Contains(leadership.in_sync_replicas, node_id_) && (begins || copying_);
}

void Partition::TakeLeadership(Leadership leadership, bool new_epoch, Notifications& notifications) {
  MarkChanged();
  const bool led = leads();
  if (new_epoch) resigning_ = false;
  // The leader learns about its own ISR changes twice, first from the controller's response and then from the
  // metadata. The second report must not cancel a newer proposal.
  const bool known = !new_epoch && leadership.partition_epoch == leadership_.partition_epoch;
  leadership_ = std::move(leadership);
  if (leadership_.replicas.empty()) leadership_.replicas = leadership_.in_sync_replicas;
  if (!leads()) {
    if (new_epoch) FailAllWaiters(notifications);
    replicating_.reset();
    has_followers_.store(false, std::memory_order_relaxed);
    return;
  }
  if (!led) {
    leading_since_ = leadership_.leader_epoch;
    epoch_start_ = log_->log_end_offset();
  }
  if (leadership_.replicas.size() <= 1) {
    // The only replica commits its records without waiting for any follower.
    if (replicating_ != nullptr) replicating_->machine.ApplyMetadata(leadership_, View());
    AdvanceHighWatermark(SafeEnd(*log_), notifications);
    if (replicating_ != nullptr) FailAllWaiters(notifications);
    replicating_.reset();
    has_followers_.store(false, std::memory_order_relaxed);
    return;
  }
  if (replicating_ == nullptr) {
    const int64_t max_lag_ms = replication_ == nullptr ? 0 : replication_->max_lag_ms;
    replicating_ = std::make_unique<Replicating>(node_id_, max_lag_ms, View().now_ms);
    replicating_->machine.UpdateDurableEnd(SafeEnd(*log_));
    has_followers_.store(true, std::memory_order_relaxed);
    replicating_->machine.ApplyMetadata(leadership_, View());
  } else if (!known) {
    CountIsrChange(replicating_->machine.ApplyMetadata(leadership_, View()), nullptr);
  }
  UpdateDurableEnd(Offset(0), notifications);
}

void Partition::AdvanceHighWatermark(Offset offset, Notifications& notifications) {
  if (offset <= high_watermark_) return;
  high_watermark_ = offset;
  MarkChanged();
  log_->OnHighWatermark(offset);
  notifications.bytes += unreadable_.TakeUpTo(offset);
  notifications.consumers = consumers_.Live();
  if (replicating_ == nullptr || replicating_->commits.empty()) return;
  notifications.committed = replicating_->commits.TakeUpTo(offset);
  if (!replicating_->machine.EnoughAfterAppend(View()))
    notifications.outcome = CommitOutcome::kNotEnoughReplicas;
}

void Partition::UpdateDurableEnd(Offset end, Notifications& notifications) {
  if (replicating_ == nullptr) return AdvanceHighWatermark(end, notifications);
  Replication& machine = replicating_->machine;
  machine.UpdateDurableEnd(end);
  AdvanceHighWatermark(machine.ComputeHighWatermark(View(), [this](NodeId id) { return StateOf(id); }),
                       notifications);
}

void Partition::OnLeaderAppend(const AppendOptions& options, Appended& result, Notifications& notifications) {
  result.flush_due = result.flush_due && g_rules.flush_before_response;
  result.leader_epoch = leadership_.leader_epoch;
  TrackUnflushed(options.now_ms, false);
  OnAppended(result, notifications);
  // The offset comes from the result and not from the log end. A duplicate shows only that its own records
  // are durable, whereas later records may still be waiting for their flush.
  if (!result.flush_due) UpdateDurableEnd(result.last_offset + 1, notifications);
  result.committed = replicating_ == nullptr && !result.flush_due;
}

void Partition::OnAppended(const storage::AppendResult& result, Notifications& notifications) {
  if (result.bytes == 0) return;
  MarkChanged();
  unreadable_.Add(log_->log_end_offset(), static_cast<int64_t>(result.bytes));
  if (replicating_ == nullptr) return;
  notifications.followers = replicating_->followers.Live();
  notifications.appended_bytes = static_cast<int64_t>(result.bytes);
  for (const auto& listener : notifications.followers) {
    if (const auto follower = listener->active_follower())
      replicating_->machine.OnIdleSessionFetch(*follower, result.first_offset);
  }
}

void Partition::FailAllWaiters(Notifications& notifications) {
  MarkChanged();
  notifications.to_wake = consumers_.Live();
  if (replicating_ == nullptr) return;
  for (auto& follower : replicating_->followers.Live()) notifications.to_wake.push_back(std::move(follower));
  notifications.lost = replicating_->commits.TakeAll();
  for (CommitWaiter& waiter : replicating_->deletions.TakeAll())
    notifications.lost.push_back(std::move(waiter));
}

void Partition::Notify(Notifications notifications) {
  for (const auto& consumer : notifications.consumers) consumer->AddReadable(notifications.bytes);
  for (const auto& follower : notifications.followers) follower->AddReadable(notifications.appended_bytes);
  for (const auto& listener : notifications.to_wake) listener->Wake();
  for (const CommitWaiter& waiter : notifications.committed) waiter.told->Set(notifications.outcome);
  for (const CommitWaiter& waiter : notifications.deleted) waiter.told->Set(CommitOutcome::kCommitted);
  for (const CommitWaiter& waiter : notifications.lost) waiter.told->Set(CommitOutcome::kLost);
  if (notifications.proposal && replication_ != nullptr && replication_->isr_updates != nullptr) {
    env::Spawn(*replication_->executor, Propose(shared_from_this(), *std::move(notifications.proposal)));
  }
}

Status Partition::CheckAppend(const AppendOptions& options) const {
  if (!leads() || deposed() || resigning_) return NotLeaderError();
  if (options.acks_all && replicating_ != nullptr && !replicating_->machine.EnoughInSync(View())) {
    return TooFewReplicas(StatusCode::kUnavailable, name_);
  }
  return OkStatus();
}

StatusOr<storage::AppendResult> Partition::ApplyProducerErrors(std::span<const char> batches,
                                                               StatusOr<storage::AppendResult> appended) {
  if (appended.ok() && refused_ == nullptr) return appended;
  const auto sequence = SequenceOf(batches);
  if (!sequence) return appended;
  if (!appended.ok()) {
    if (refused_ == nullptr) refused_ = std::make_unique<RejectedProducers>();
    refused_->RecordRejection(*sequence, appended.status());
    return appended;
  }
  if (appended->rejection == storage::AppendRejection::kOutOfOrderSequenceNumber) {
    if (Status before = refused_->TakeError(sequence->producer); !before.ok()) return before;
  } else if (appended->rejection == storage::AppendRejection::kNone) {
    refused_->Forget(sequence->producer);
  }
  if (refused_->empty()) refused_.reset();
  return appended;
}

Status Partition::CheckOrder(std::span<const char> batches) {
  if (refused_ == nullptr && !took_over()) return OkStatus();
  const auto sequence = SequenceOf(batches);
  if (!sequence || log_->KnowsProducer(sequence->producer)) return OkStatus();
  if (refused_ != nullptr) {
    Status before = refused_->TakeErrorBefore(*sequence);
    if (refused_->empty()) refused_.reset();
    if (!before.ok()) return before;
  }
  if (!MayOvertakeEarlierBatch(*sequence)) return OkStatus();
  return MakeStatus(StatusCode::kFailedPrecondition,
                    "an earlier batch from producer {} for {} may still arrive", sequence->producer.value(),
                    ToString(name_));
}

bool Partition::MayOvertakeEarlierBatch(const ProducerSequence& batch) {
  if (batch.base_sequence == 0 || !took_over()) return false;
  const int64_t now_ms = View().now_ms;
  return now_ms - replicating_->began_ms < FirstBatchTracker::kLeaderChangeWindowMs &&
         replicating_->first_batches.ShouldWaitForEarlierBatch(batch.producer, now_ms);
}

std::optional<Replication::Proposal> Partition::HandOverFor(const Status& refused) {
  const bool no_writes = absl::IsResourceExhausted(refused) || absl::IsPermissionDenied(refused);
  if (!no_writes || !leads() || replicating_ == nullptr) return std::nullopt;
  auto proposal = replicating_->machine.ProposeHandover(View());
  if (proposal)
    log::Info("replica", "Handing over the leadership of {}, because this replica cannot be written: {}",
              ToString(name_), Message(refused));
  return proposal;
}

env::Task<bool> Partition::TryHandOver(LeaderEpoch leader_epoch, Offset required_end) {
  Notifications notifications;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (!leads() || leadership_.leader_epoch != leader_epoch || replicating_ == nullptr) co_return false;
    Replication& machine = replicating_->machine;
    if (!machine.CanHandOver(View())) co_return false;
    resigning_ = true;
    if (!deposed()) notifications.proposal = machine.ProposeHandover(View(), required_end);
  }
  if (notifications.proposal)
    log::Info("replica", "Handing over the leadership of {}, because this replica is damaged.",
              ToString(name_));
  Notify(std::move(notifications));
  co_return true;
}

env::Task<void> Partition::EndHandover() {
  env::LaneGuard in_lane = co_await lane_.Enter();
  resigning_ = false;
}

env::Task<StatusOr<Appended>> Partition::Append(std::span<char> batches, AppendOptions options) {
  Appended result;
  Notifications notifications;
  Status refused;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    const Status may = CheckAppend(options);
    if (!may.ok()) co_return ApplyProducerErrors(batches, may).status();
    if (options.origin == storage::AppendOrigin::kClient) {
      const Status in_order = CheckOrder(batches);
      if (!in_order.ok()) co_return in_order;
    }
    Status created;
    if (!log_->has_files()) created = co_await CreateFilesOf(*log_);
    const auto origin = g_rules.check_sequences ? options.origin : storage::AppendOrigin::kCoordinator;
    auto appended = created.ok() ? log_->Append(batches, origin, leadership_.leader_epoch, options.now_ms)
                                 : StatusOr<storage::AppendResult>(created);
    if (!appended.ok()) {
      if (created.ok())
        ReportFailure("append", appended.status());  // CreateFilesOf() reports its own failure.
      notifications.proposal = HandOverFor(appended.status());
    }
    appended = ApplyProducerErrors(batches, std::move(appended));
    refused = appended.status();
    if (refused.ok()) {
      static_cast<storage::AppendResult&>(result) = std::move(*appended);
      OnLeaderAppend(options, result, notifications);
    }
  }
  if (!refused.ok()) {
    Notify(std::move(notifications));
    co_return refused;
  }
  if (result.flush_due) {
    Notify(std::exchange(notifications, {}));
    const Offset end = result.last_offset + 1;
    DOHLE_CO_RETURN_IF_ERROR(co_await FlushTo(end, options.now_ms));
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (!led_since(result.leader_epoch)) co_return NotLeaderError();
    UpdateDurableEnd(end, notifications);
    result.committed = replicating_ == nullptr;
  }
  Notify(std::move(notifications));
  co_return result;
}

env::Task<Status> Partition::WaitUntilCommitted(Offset end, LeaderEpoch appended_under,
                                                absl::Duration timeout) {
  CommitWaiter waiter{end};
  const auto judge = [this] {
    const bool enough = replicating_ == nullptr || replicating_->machine.EnoughAfterAppend(View());
    return enough ? OkStatus() : TooFewReplicas(StatusCode::kAborted, name_);
  };
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (!led_since(appended_under)) co_return NotLeaderError();
    if (high_watermark_ >= end) co_return judge();
    if (replicating_ == nullptr || timeout <= absl::ZeroDuration()) co_return NotCommittedInTime(name_, end);
    replicating_->commits.Add(waiter);
  }
  const std::optional<CommitOutcome> told = co_await waiter.told->WaitFor(timeout);
  if (told == CommitOutcome::kCommitted) co_return OkStatus();
  if (told == CommitOutcome::kNotEnoughReplicas) co_return TooFewReplicas(StatusCode::kAborted, name_);
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (told == CommitOutcome::kLost) co_return NotLeaderError();
  if (replicating_ != nullptr) replicating_->commits.Remove(waiter);
  if (!led_since(appended_under)) co_return NotLeaderError();
  co_return high_watermark_ >= end ? judge() : NotCommittedInTime(name_, end);
}

FetchError Partition::CheckFollower(const FetchOptions& options) const {
  const bool replica =
      replicating_ != nullptr && replicating_->machine.HasReplica(options.follower->fetch.follower);
  if (replica) return FetchError::kNone;
  // The follower may know about an assignment that has not reached this broker yet, so the error is
  // retriable.
  return options.current_leader_epoch == kNoLeaderEpoch ? FetchError::kNotLeader
                                                        : FetchError::kUnknownLeaderEpoch;
}

FetchError Partition::UpdateFollowerState(const FetchOptions& options, bool gets_records,
                                          Notifications& notifications) {
  if (!options.follower->update_follower_state) return FetchError::kNone;
  FollowerFetch fetch = options.follower->fetch;
  fetch.fetch_offset = options.offset;
  fetch.gets_records = gets_records;
  Replication& machine = replicating_->machine;
  const auto brokers = [this](NodeId id) { return StateOf(id); };
  switch (machine.OnFetch(fetch, View(), brokers)) {
    case FollowerFetchResult::kAccepted:
      break;
    case FollowerFetchResult::kNotReplica:
    case FollowerFetchResult::kStaleBrokerEpoch:
      return FetchError::kNotLeader;
  }
  notifications.proposal = machine.BlocksCommits(fetch.follower, View())
                               ? machine.ProposeShrinking(View())
                               : machine.ProposeExpansion(fetch.follower, View(), brokers);
  UpdateDurableEnd(Offset(0), notifications);
  CompleteDeletions(notifications);
  return FetchError::kNone;
}

void Partition::CompleteDeletions(Notifications& notifications) {
  if (replicating_->deletions.empty()) return;
  const auto brokers = [this](NodeId id) { return StateOf(id); };
  const Offset low = replicating_->machine.LowWatermark(log_->log_start_offset(), brokers);
  notifications.deleted = replicating_->deletions.TakeUpTo(low);
}

env::Task<void> Partition::CheckFollowers() {
  if (!has_followers_.load(std::memory_order_relaxed)) co_return;
  Notifications notifications;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (replicating_ == nullptr || gone()) co_return;
    notifications.proposal = replicating_->machine.ProposeShrinking(View());
    // If all followers are down, no fetch triggers these updates, although requests may no longer have to
    // wait for those followers.
    UpdateDurableEnd(Offset(0), notifications);
    CompleteDeletions(notifications);
  }
  Notify(std::move(notifications));
}

env::Task<void> Partition::OnBrokerUnfenced(NodeId broker) {
  Notifications notifications;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (replicating_ == nullptr || gone()) co_return;
    const auto brokers = [this](NodeId id) { return StateOf(id); };
    notifications.proposal = replicating_->machine.ProposeExpansionAfterUnfencing(broker, View(), brokers);
  }
  Notify(std::move(notifications));
}

env::Task<std::vector<ReadReplica>> Partition::ReadReplicas(Offset offset) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (!leads() || replicating_ == nullptr) co_return std::vector<ReadReplica>();
  co_return replicating_->machine.ReadReplicas(offset, View());
}

void Partition::CountIsrChange(Replication::Outcome outcome, const IsrUpdateResult* verdict) const {
  using Outcome = Replication::Outcome;
  if (replication_ == nullptr) return;
  if (outcome == Outcome::kExpanded) replication_->isr_expands.Increment();
  if (outcome == Outcome::kShrunk) replication_->isr_shrinks.Increment();
  if (verdict == nullptr) return;
  const bool taken = outcome == Outcome::kExpanded || outcome == Outcome::kShrunk;
  if (!taken && verdict->error != kafka::ErrorCode::kNone) replication_->failed_isr_updates.Increment();
}

env::Task<void> Partition::Propose(std::shared_ptr<Partition> partition, Replication::Proposal proposal) {
  std::optional<Replication::Proposal> next = std::move(proposal);
  while (next) {
    const uint64_t id = next->id;
    next->isr.partition = partition->name_;
    next->isr.topic_id = partition->topic_id_;
    IsrUpdates& updates = *partition->replication_->isr_updates;
    const StatusOr<IsrUpdateResult> verdict = co_await updates.Propose(std::move(next->isr));
    if (!verdict.ok()) co_return;  // The broker is stopping.
    next = co_await partition->HandleIsrUpdateResult(id, *verdict);
  }
}

env::Task<std::optional<Replication::Proposal>> Partition::HandleIsrUpdateResult(
    uint64_t id, const IsrUpdateResult& verdict) {
  Notifications notifications;
  Replication::Outcome outcome{};
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (replicating_ == nullptr || gone()) co_return std::nullopt;
    Replication& machine = replicating_->machine;
    outcome = machine.OnIsrUpdateResult(id, verdict);
    CountIsrChange(outcome, &verdict);
    if (outcome == Replication::Outcome::kExpanded || outcome == Replication::Outcome::kShrunk) {
      leadership_.in_sync_replicas = machine.in_sync_replicas();
      leadership_.partition_epoch = machine.partition_epoch();
    }
    UpdateDurableEnd(Offset(0), notifications);
  }
  Notify(std::move(notifications));
  if (outcome != Replication::Outcome::kRetry) co_return std::nullopt;
  log::Warning("replica", "The ISR update of {} failed with {} and will be retried.", ToString(name_),
               kafka::Name(verdict.error));
  auto pause = std::make_shared<env::OneShot<bool>>();
  co_await pause->WaitFor(kProposeAgainAfter);
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (replicating_ == nullptr || gone()) co_return std::nullopt;
  co_return replicating_->machine.ProposalToRetry(id);
}

env::Task<StatusOr<Offset>> Partition::DeleteRecordsBefore(Offset offset, absl::Duration timeout) {
  CommitWaiter waiter;
  const auto brokers = [this](NodeId id) { return StateOf(id); };
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (!leads()) co_return NotLeaderError();
    const Offset target = offset == kNoOffset ? high_watermark_ : offset;
    if (target > high_watermark_ || target < Offset(0)) {
      co_return MakeStatus(StatusCode::kOutOfRange, "offset {} is beyond the high watermark {} of {}",
                           target.value(), high_watermark_.value(), ToString(name_));
    }
    DOHLE_CO_RETURN_IF_ERROR(log_->AdvanceLogStartOffset(target));
    MarkChanged();
    if (replicating_ == nullptr) co_return log_->log_start_offset();
    const Offset low = replicating_->machine.LowWatermark(log_->log_start_offset(), brokers);
    if (low >= target) co_return low;
    waiter.end = target;
    replicating_->deletions.Add(waiter);
  }
  const std::optional<CommitOutcome> told = co_await waiter.told->WaitFor(timeout);
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (replicating_ != nullptr) replicating_->deletions.Remove(waiter);
  if (!leads() || replicating_ == nullptr) co_return NotLeaderError();
  const Offset low = replicating_->machine.LowWatermark(log_->log_start_offset(), brokers);
  // The low watermark is checked again after a timeout, because a replica that has died during the wait no
  // longer counts.
  if (told || low >= waiter.end) co_return low;
  co_return MakeStatus(StatusCode::kDeadlineExceeded,
                       "not all replicas of {} have advanced their log start offset to {} yet",
                       ToString(name_), waiter.end.value());
}

}  // namespace dohle::replica
