#include "broker/server/share_fetch/share_leader.h"

#include <algorithm>
#include <utility>

#include "broker/server/dead_letters/dead_letter_writer.h"
#include "broker/server/share_fetch/checked_state.h"
#include "broker/server/share_fetch/fetched_batches.h"
#include "lib/base/rule.h"
#include "lib/env/limited_log.h"
#include "lib/env/sleep.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;

// A client repeats a failed fetch at once, so a failed load is reported only after this time.
constexpr absl::Duration kLoadFailureDelay = absl::Milliseconds(100);
constexpr int64_t kVerificationRetryDelayMs = 100;
constexpr int64_t kVerificationIntervalMs = 5000;
constexpr int64_t kLocksWhenMemoryIsLow = 128;
constexpr int64_t kBareLeaderBytes = 4096;
constexpr uint64_t kMinShareReadBytes = 64 * 1024;

// Returns whether the share coordinator will refuse all later writes of this leader too.
bool EndsLeadership(ErrorCode error) {
  return error == ErrorCode::kFencedLeaderEpoch || error == ErrorCode::kFencedStateEpoch ||
         error == ErrorCode::kInvalidRequest || error == ErrorCode::kUnknownTopicOrPartition ||
         error == ErrorCode::kGroupIdNotFound;
}

// The Java client throws an exception for most other errors in a fetch, even for retriable ones.
ErrorCode ErrorOfLoad(ErrorCode error) {
  if (error == ErrorCode::kCoordinatorNotAvailable || error == ErrorCode::kFencedStateEpoch)
    return ErrorCode::kNone;
  // The state is missing, and the group coordinator will create it again if the group has members.
  if (error == ErrorCode::kInvalidRequest) return ErrorCode::kNone;
  if (error == ErrorCode::kFencedLeaderEpoch) return ErrorCode::kNotLeaderOrFollower;
  return error == ErrorCode::kUnknownTopicOrPartition ? error : ErrorCode::kUnknownServerError;
}

ErrorCode ErrorOfShareRead(const Status& status) {
  if (absl::IsDataLoss(status) && !env::IsDeviceFailure(status)) return ErrorCode::kCorruptMessage;
  const ErrorCode error = replica::ErrorCodeOf(status);
  // The share partition follows the log start offset, and waits for a log that ends before its start offset.
  if (error == ErrorCode::kOffsetOutOfRange) return ErrorCode::kNone;
  return error == ErrorCode::kRequestTimedOut ? ErrorCode::kKafkaStorageError : error;
}

}  // namespace

ShareLeader::ShareLeader(ShareLeaderContext& context, share::SharePartitionKey key,
                         std::shared_ptr<replica::Partition> partition, const ShareSettings& settings,
                         std::shared_ptr<DeliverySeries> series, std::shared_ptr<ShareClient> client)
    : context_(context),
      key_(std::move(key)),
      partition_(std::move(partition)),
      initial_settings_(settings),
      series_(std::move(series)),
      client_(std::move(client)) {
  Account(0, 0);
}

void ShareLeader::Retire(ErrorCode error) {
  {
    const MutexLock lock(mutex_);
    if (retired_) return;
    error_ = error;
    retired_ = true;
  }
  wake_.Notify();
  waiting_->Wake();
}

std::optional<uint64_t> ShareLeader::Attach() {
  const MutexLock lock(mutex_);
  if (retired_) return std::nullopt;
  ++sessions_;
  wake_.Notify();
  return ++last_ticket_;
}

void ShareLeader::Detach(share::MemberHandle member) {
  const MutexLock lock(mutex_);
  if (retired_) return;
  --sessions_;
  if (member != share::kNoMember) departed_.push_back(member);
  wake_.Notify();
}

std::pair<uint64_t, std::vector<share::MemberHandle>> ShareLeader::TakeSessionChanges(bool is_idle) {
  const MutexLock lock(mutex_);
  if (is_idle && sessions_ == 0) retired_ = true;
  return {last_ticket_, std::exchange(departed_, {})};
}

env::Task<void> ShareLeader::Run() {
  co_await Load();
  int64_t verify_at_ms = 0;
  bool verifies = false;
  while (!retired_) {
    env::LaneGuard in_lane = co_await lane_.Enter();
    const int64_t now_ms = NowMs();
    std::vector<share::DeadLetterRange> letters = state_->TakeDeadLetters(now_ms);
    const auto [ticket, departed] = TakeSessionChanges(state_->is_idle());
    state_->set_dead_letters(context_.dead_letters.IsEnabled(key_.group_id));
    for (const share::MemberHandle member : departed) state_->ReleaseMember(member, now_ms);
    state_->ExpireLocks(now_ms);
    const bool unverified = ticket > verified_ticket_ || now_ms >= stale_at_ms_;
    // The verification comes first, because a coordinator can accept a write into a state that was created again.
    // It takes turns with the writes, so that a stream of new sessions cannot starve them.
    verifies = !verifies && unverified && now_ms >= verify_at_ms;
    std::optional<share::ShareState> update = verifies ? std::nullopt : state_->TakeWrite(now_ms);
    Confirmations confirmations;
    if (update) {
      update->log_epoch = leader_epoch_;
      if (!update->batches.empty()) update->address_hash = client_->address_hash;
      confirmations.swap(confirmations_);
    }
    wake_at_ms_ = 0;
    Settle();
    const int64_t wake_at_ms = std::min(state_->next_deadline_ms(), unverified ? verify_at_ms : INT64_MAX);
    if (!verifies && !update) wake_at_ms_ = wake_at_ms;
    in_lane.Leave();
    if (!letters.empty())
      env::Spawn(*env::Executor::Current(), WriteDeadLetters(std::move(letters), letter_task_.Take()));
    if (verifies) {
      const bool responded = co_await Verify(ticket);
      if (!responded) verify_at_ms = NowMs() + kVerificationRetryDelayMs;
    } else if (update) {
      co_await Write(*std::move(update), std::move(confirmations));
    } else if (!retired_) {
      const bool forever = wake_at_ms == share::SharePartition::kNever;
      co_await wake_.WaitFor(forever ? absl::InfiniteDuration()
                                     : absl::Milliseconds(std::max<int64_t>(0, wake_at_ms - now_ms)));
    }
  }
  env::LaneGuard in_lane = co_await lane_.Enter();
  for (const auto& confirmation : std::exchange(confirmations_, {}))
    confirmation->Set(ErrorCode::kNotLeaderOrFollower);
  state_.reset();
  series_->in_flight_records -= in_flight_records_;
  context_.memory_bytes -= memory_bytes_;
  client_->delivery_bytes -= memory_bytes_;
  in_lane.Leave();
  co_await letter_task_.WaitUntilIdle();
}

env::Task<void> ShareLeader::Load() {
  const replica::PartitionSummary log = co_await partition_->Summarize();
  // This check also fails while the topic is being restored.
  const StatusOr<replica::PartitionBounds> leads = co_await partition_->CheckEpochAndBounds(log.leader_epoch);
  if (!log.leader || !leads.ok()) co_return Retire(ErrorCode::kNotLeaderOrFollower);
  const uint64_t ticket = TakeSessionChanges(/*is_idle=*/false).first;
  env::Task<share::PersisterResult> read =
      DOHLE_RULE(check_progress) ? ReadCheckedState(context_.persister, key_, *partition_, log.leader_epoch)
                                 : context_.persister.Read(key_, log.leader_epoch);
  share::PersisterResult stored = co_await std::move(read);
  StatusOr<Offset> reset_offset = stored.state.start_offset;
  if (stored.error == ErrorCode::kNone && *reset_offset < Offset(0)) reset_offset = co_await ResetOffset(log);
  if (stored.error != ErrorCode::kNone || !reset_offset.ok()) {
    log::LimitedWarning("server", "Cannot load the state of share group {:.256} in {}: {} {}", key_.group_id,
                        ToString(partition_->name()), reset_offset.ok() ? kafka::Name(stored.error) : "",
                        reset_offset.ok() ? stored.message : std::string(Message(reset_offset.status())));
    co_await env::Sleep(kLoadFailureDelay);
    co_return Retire(reset_offset.ok() ? ErrorOfLoad(stored.error) : ErrorOfShareRead(reset_offset.status()));
  }
  const env::LaneGuard in_lane = co_await lane_.Enter();
  stored.state.leader_epoch = leader_epoch_ = log.leader_epoch;
  state_.emplace(stored.state, *reset_offset);
  state_->set_settings(initial_settings_.delivery);
  verified_ticket_ = ticket;
  stale_at_ms_ = NowMs() + kVerificationIntervalMs;
  waiting_->Wake();
}

env::Task<StatusOr<Offset>> ShareLeader::ResetOffset(const replica::PartitionSummary& log) {
  if (initial_settings_.reset == ShareSettings::Reset::kEarliest) co_return log.log_start_offset;
  // The end is that from before the read of the state, so the group gets everything that has arrived since its fetch.
  if (initial_settings_.reset == ShareSettings::Reset::kLatest) co_return log.high_watermark;
  const int64_t from_ms =
      std::max<int64_t>(0, context_.clock.WallTimeMs() - initial_settings_.reset_duration_ms);
  DOHLE_CO_ASSIGN_OR_RETURN(const Offset found, co_await context_.find_offset(partition_->name(), from_ms));
  co_return found == kNoOffset ? log.high_watermark : found;
}

env::Task<bool> ShareLeader::Verify(uint64_t ticket) {
  std::vector<share::SharePartitionKey> keys(1, key_);
  const std::vector<share::PersisterResult> summaries =
      co_await context_.persister.ReadSummary(std::move(keys));
  const share::PersisterResult& summary = summaries.front();
  if (summary.error != ErrorCode::kNone && !EndsLeadership(summary.error)) co_return false;
  const env::LaneGuard in_lane = co_await lane_.Enter();
  if (summary.error == ErrorCode::kNone && state_->Continues(summary.state)) {
    stale_at_ms_ = NowMs() + kVerificationIntervalMs;
    if (std::exchange(verified_ticket_, ticket) != ticket) waiting_->Wake();
  } else {
    Retire(ErrorCode::kNone);
  }
  co_return true;
}

env::Task<void> ShareLeader::Write(share::ShareState update, Confirmations confirmations) {
  const share::PersisterResult written = co_await context_.persister.Write(key_, std::move(update));
  ErrorCode error = written.error;
  if (EndsLeadership(error)) {
    Retire(ErrorCode::kNone);
    error = ErrorCode::kNotLeaderOrFollower;
  } else if (error != ErrorCode::kNone) {
    log::LimitedWarning("server",
                        "Cannot store the state of share group {:.256} in {}, and will try again: {} {}",
                        key_.group_id, ToString(partition_->name()), kafka::Name(error), written.message);
  }
  const env::LaneGuard in_lane = co_await lane_.Enter();
  state_->OnWriteEnded(error == ErrorCode::kNone, NowMs());
  if (error == ErrorCode::kNone) stale_at_ms_ = NowMs() + kVerificationIntervalMs;
  Settle();
  for (const auto& confirmation : confirmations) confirmation->Set(error);
}

env::Task<void> ShareLeader::WriteDeadLetters(std::vector<share::DeadLetterRange> ranges,
                                              env::RunningTasks::Hold) {
  // This fetch reads nothing. A leader without sessions has no other way to notice that it was replaced.
  const replica::FetchedPartition fetched =
      co_await partition_->Fetch({.offset = ranges.front().first}, nullptr);
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    if (retired_ || !FollowLeadership(fetched)) co_return;
  }
  const DeadLetterOutcome outcome = co_await context_.dead_letters.Write(key_.group_id, *partition_, ranges);
  series_->Add(outcome.counts);
  const env::LaneGuard in_lane = co_await lane_.Enter();
  if (retired_) co_return;
  state_->OnDeadLettersEnded(outcome.finished, outcome.failed, NowMs());
  Settle();
}

std::optional<share::ReadPlan> ShareLeader::Plan(share::AcquireOptions& options) const {
  const int64_t used_bytes = DeliveryBytesFor(context_, *client_);
  if (used_bytes < context_.max_memory_bytes / 2) return state_->PlanRead(options);
  log::LimitedWarning(
      "server",
      "The memory for share partitions is low, so share groups receive fewer records at a time. "
      "Lower share.partition.max.record.locks, or add brokers.");
  const share::InFlightRecords& records = state_->records();
  int64_t max_locks = kLocksWhenMemoryIsLow;
  // Only a redelivery can free the memory of the finished records behind it.
  if (used_bytes >= context_.max_memory_bytes) max_locks = records.available() > 0 ? 1 : 0;
  if (records.acquired() >= max_locks) return std::nullopt;
  options.max_records = std::min(options.max_records, max_locks - records.acquired());
  options.record_limit = true;
  return state_->PlanRead(options);
}

bool ShareLeader::FollowLeadership(const replica::FetchedPartition& fetched) {
  // A reassignment raises the epoch without a change of the leader. A result can also be older than an earlier one.
  if (fetched.leader == context_.node_id && fetched.leader_epoch.value() - 1 <= leader_epoch_.value()) {
    leader_epoch_ = std::max(leader_epoch_, fetched.leader_epoch);
  } else {
    Retire(fetched.leader == context_.node_id ? ErrorCode::kNone : ErrorCode::kNotLeaderOrFollower);
  }
  return !retired_;
}

env::Task<ShareDelivery> ShareLeader::Acquire(const ShareRead& read, const ShareSettings& settings,
                                              RemoteReads& remote) {
  share::AcquireOptions options = read.options;
  std::optional<share::ReadPlan> plan;
  replica::FetchOptions fetch{.read_committed = settings.read_committed};
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    if (retired_) co_return ShareDelivery{error_};
    if (!state_ || read.ticket > verified_ticket_) co_return ShareDelivery();
    if (NowMs() >= stale_at_ms_) wake_.Notify();
    state_->set_settings(settings.delivery);
    plan = Plan(options);
    // Without a plan, the fetch reads nothing. It still reports the leadership and the log start offset.
    fetch.offset = plan ? plan->offset : state_->records().end();
    if (plan) {
      const uint64_t expected_bytes =
          static_cast<uint64_t>(std::min<int64_t>(plan->offsets, INT32_MAX)) * bytes_per_offset_;
      fetch.max_bytes = std::min(read.max_bytes, std::max(kMinShareReadBytes, 2 * expected_bytes));
      fetch.min_one_batch = read.min_one_batch;
    }
  }
  replica::FetchedPartition fetched = co_await partition_->Fetch(std::move(fetch), waiting_);
  if (plan && fetched.remote_read != nullptr) remote.Read(fetched);
  ShareDelivery delivery{ErrorOfShareRead(fetched.status)};
  FetchedBatches listed;
  if (plan && fetched.records.length < read.min_bytes && !fetched.has_more) {
    delivery.withheld_bytes = fetched.records.length;
  } else if (plan) {
    StatusOr<FetchedBatches> batches = ListBatches(std::move(fetched.records), std::move(fetched.aborted),
                                                   plan->offset, plan->offset + (plan->offsets - 1));
    if (!batches.ok()) delivery.error = ErrorOfShareRead(batches.status());
    if (batches.ok()) listed = *std::move(batches);
  }

  const env::LaneGuard in_lane = co_await lane_.Enter();
  if (retired_ || !FollowLeadership(fetched)) co_return ShareDelivery{error_};
  const int64_t now_ms = NowMs();
  const Offset start = state_->records().start();
  state_->SetLogStart(fetched.log_start_offset, now_ms);
  delivery.has_more = state_->records().start() != start;
  if (!listed.batches.empty()) {
    const auto offsets =
        static_cast<uint64_t>(listed.batches.back().last.value() - listed.batches[0].first.value());
    bytes_per_offset_ = listed.ends.back() / (offsets + 1) + 1;
    delivery.ranges = state_->Acquire(options, plan->offset, listed.batches, now_ms);
    if (!delivery.ranges.empty())
      delivery.records = listed.SliceOf(delivery.ranges.front().first, delivery.ranges.back().last);
    const Offset log_end = settings.read_committed ? fetched.last_stable_offset : fetched.high_watermark;
    const std::optional<share::ReadPlan> next = state_->PlanRead(options);
    delivery.has_more = next && next->offset < log_end;
  } else if (plan && !read.min_one_batch && !fetched.at_end) {
    delivery.has_more = true;  // The first batch did not fit into the response.
  }
  Settle();
  co_return delivery;
}

env::Task<void> ShareLeader::UndoAcquire(share::MemberHandle member,
                                         std::span<const share::AcquiredRange> ranges) {
  const env::LaneGuard in_lane = co_await lane_.Enter();
  if (retired_) co_return;
  state_->UndoAcquire(member, ranges);
  Settle();
}

void ShareLeader::CountSent(std::span<const share::AcquiredRange> ranges) {
  for (const share::AcquiredRange& range : ranges) {
    if (range.delivery_count > 1) series_->Add({.redelivered = range.size()});
  }
}

env::Task<PendingAcknowledgement> ShareLeader::Acknowledge(
    share::MemberHandle member, std::span<const share::AcknowledgementBatch> batches,
    const ShareSettings& settings) {
  PendingAcknowledgement pending;
  const env::LaneGuard in_lane = co_await lane_.Enter();
  if (retired_ || !state_) {
    // The member has received its records from an earlier leader.
    pending.result.error = ErrorCode::kNotLeaderOrFollower;
    co_return pending;
  }
  state_->set_settings(settings.delivery);
  state_->set_dead_letters(context_.dead_letters.IsEnabled(key_.group_id));
  pending.result = state_->Acknowledge(member, batches, NowMs());
  if (pending.result.awaits_write)
    pending.written = confirmations_.emplace_back(std::make_shared<env::OneShot<ErrorCode>>());
  Settle();
  co_return pending;
}

void ShareLeader::Settle() {
  const share::InFlightRecords& records = state_->records();
  series_->Add(state_->TakeCounts());
  Account(static_cast<int64_t>(state_->max_bytes()), records.end().value() - records.start().value());
  const bool can_deliver = state_->PlanRead({}).has_value();
  if ((can_deliver && !could_deliver_) || records.available() > available_records_) waiting_->AddReadable(0);
  could_deliver_ = can_deliver;
  available_records_ = records.available();
  if (state_->next_deadline_ms() >= wake_at_ms_) return;
  wake_at_ms_ = 0;
  wake_.Notify();
}

void ShareLeader::Account(int64_t bytes, int64_t in_flight_records) {
  bytes += kBareLeaderBytes + 2 * std::ssize(key_.group_id);
  if (const int64_t growth = bytes - std::exchange(memory_bytes_, bytes); growth != 0) {
    context_.memory_bytes += growth;
    client_->delivery_bytes += growth;
  }
  if (in_flight_records != in_flight_records_)
    series_->in_flight_records += in_flight_records - std::exchange(in_flight_records_, in_flight_records);
}

}  // namespace dohle::server
