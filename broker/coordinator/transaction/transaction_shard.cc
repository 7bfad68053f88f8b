#include "broker/coordinator/transaction/transaction_shard.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/coordinator/runtime/write_queue.h"
#include "fmt/format.h"
#include "lib/base/rule.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/record_batch.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::coordinator {
namespace {

// Further requests wait while an id has this many writes in progress, because each write keeps a version.
constexpr int kMaxUncommittedWritesPerId = 16;
// A scan leaves the lane after this many ids.
constexpr size_t kMaxIdsPerTurn = 500;
constexpr absl::Duration kCompletionRetryDelay = absl::Milliseconds(200);
// The record that ends a transaction has a few more fields than the last record that added partitions. It must
// fit into a batch too, or the transaction could never end.
constexpr size_t kDecisionReserveBytes = 64;

// Replaces a held result with the error for a write that has failed or timed out.
void MakeWriteError(TransactionResult& result, ErrorCode error) {
  result = {.error = ErrorCode::kUnknownServerError};
  if (error == ErrorCode::kNotLeaderOrFollower) result.error = ErrorCode::kNotCoordinator;
  if (error == ErrorCode::kNotEnoughReplicas || error == ErrorCode::kRequestTimedOut ||
      error == ErrorCode::kCoordinatorNotAvailable) {
    result.error = ErrorCode::kCoordinatorNotAvailable;
  }
}

// Checks the rules that give a transaction exactly one outcome. `next` is nullopt if the id is removed.
void CheckSuccessor(const TransactionState& state, const std::optional<TransactionState>& next) {
  using enum TransactionStatus;
  // Without its id, a transaction would never get its markers, and would block read_committed consumers.
  DOHLE_CHECK(next || !state.is_open());
  if (!next) return;
  // Some markers of a decision may already be written, so a decision is final.
  DOHLE_CHECK(state.status != kPrepareCommit || next->status == kCompleteCommit);
  DOHLE_CHECK(state.status != kPrepareAbort || next->status == kCompleteAbort);
  DOHLE_CHECK(next->status != kPrepareCommit || state.status == kOngoing);
  // The markers must reach every partition, under the producer id of the records.
  DOHLE_CHECK(state.status != kOngoing || (next->is_open() && next->producer_id == state.producer_id));
  DOHLE_CHECK(!next->is_prepared() || next->partitions == state.partitions);
  DOHLE_CHECK(next->is_open() || next->partitions.empty());
  // A lower epoch would admit a fenced producer. A new producer id starts at 0, between two transactions.
  DOHLE_CHECK(next->epoch >= state.epoch || (next->epoch == 0 && !next->is_open()));
  DOHLE_CHECK(next->is_prepared() || next->next_producer_id == kNoProducerId);
}

// Returns whether `state` must survive a power failure of all replicas. With the older protocol, a producer keeps its id
// and epoch after an abort. If the log forgot that abort or one of its partitions, the next commit would include the
// aborted records. If it forgot only a commit, the timeout would abort that transaction. The newer protocol replaces the id
// instead (see IsInDoubt()), and needs no flush.
bool MustBeDurable(const TransactionState& state) {
  return state.is_open() && state.client_transaction_version < kEpochPerTransactionVersion;
}

// Ids come from clients and can be long.
std::string_view ShortId(std::string_view id) { return id.substr(0, 200); }

absl::Duration TimeoutScanInterval(const TransactionConfig& config) {
  return absl::Milliseconds(config.transaction_abort_timed_out_transaction_cleanup_interval_ms);
}

absl::Duration ExpiryScanInterval(const TransactionConfig& config) {
  return absl::Milliseconds(config.transaction_remove_expired_transaction_cleanup_interval_ms);
}

}  // namespace

TransactionShard::TransactionShard(const TransactionConfig& config, TransactionHost& host,
                                   std::shared_ptr<GroupBudget> budget)
    : config_(config), host_(host), table_(std::move(budget)), writes_(&MakeWriteError) {}

Status TransactionShard::Replay(Offset, ProducerId, std::string_view key,
                                std::optional<std::string_view> value) {
  DOHLE_ASSIGN_OR_RETURN(const std::string_view id, DecodeTransactionKey(key));
  if (id.empty()) return DataLossError("the transactional id is empty");
  if (!value) {
    table_.Set(id, std::nullopt, kLoaded);
    return OkStatus();
  }
  StatusOr<TransactionState> state = DecodeTransactionValue(*value);
  if (!state.ok()) {
    table_.Set(id, std::nullopt, kLoaded);
    return DataLossError("transactional id {}: {}", ShortId(id), Message(state.status()));
  }
  state->loaded = true;
  table_.Set(id, *std::move(state), kLoaded);
  return OkStatus();
}

void TransactionShard::ReplayAddress(std::string_view key, std::string_view address) {
  if (const StatusOr<std::string_view> id = DecodeTransactionKey(key); id.ok())
    table_.SetAddress(*id, address);
}

TransactionShard::Effects TransactionShard::OnLoaded(Instant now) {
  loaded_at_ = now.monotonic;
  expiry_scan_.due = now.monotonic + ExpiryScanInterval(config_);
  // Completing a transaction changes the index.
  const std::vector<std::string_view> open(table_.open_ids().begin(), table_.open_ids().end());
  if (!open.empty()) timeout_scan_.due = now.monotonic + TimeoutScanInterval(config_);
  for (const std::string_view id : open) {
    if (!table_.Latest(id)->is_prepared()) continue;
    if (DOHLE_RULE(resend_markers_after_load)) {
      StartMarkers(id, now);
    } else {
      Complete(id, now);
    }
  }
  return writes_.TakeEffects();
}

TransactionShard::Effects TransactionShard::OnUnloaded() {
  // The driver fails the requests that are still waiting.
  *unloaded_ = true;
  return {};
}

TransactionShard::Effects TransactionShard::Handle(RequestId request, TransactionCall call, Instant now) {
  DOHLE_CHECK(!call.transactional_id.empty());
  Decide({request, now.monotonic + absl::Milliseconds(config_.add_partitions_to_txn_retry_backoff_max_ms),
          std::move(call)},
         now);
  return writes_.TakeEffects();
}

void TransactionShard::Decide(WaitingTransactionRequests::Waiting waiting, Instant now) {
  const RequestId request = waiting.request;
  const TransactionCall& call = waiting.call;
  const std::string_view id = call.transactional_id;
  TransitionContext context = Context(call.unused_producer_id, now);
  const auto* end = std::get_if<EndOperation>(&call.request.operation);
  if (std::holds_alternative<InitOperation>(call.request.operation) || (end != nullptr && !end->commit))
    context.end_of_doubtful_producers = host_.EndOfDoubtfulProducers(partition_);
  Transition transition = DecideRequest(table_.Latest(id), call.request, context);
  DOHLE_CHECK(!transition.result.needs_producer_id || !transition.next);
  const bool must_wait = transition.next ? table_.UncommittedWrites(id) >= kMaxUncommittedWritesPerId
                                         : transition.result.error == ErrorCode::kConcurrentTransactions;
  if (must_wait) {
    const bool waits = waiting.deadline > now.monotonic && waiting_.Add(std::move(waiting));
    if (!waits) writes_.Respond(request, {.error = ErrorCode::kConcurrentTransactions});
    return;
  }
  if (transition.next) {
    const ErrorCode error = Store(id, std::move(transition.next), now, call.client_address);
    if (error != ErrorCode::kNone) return writes_.Respond(request, {.error = error});
  }
  // Even an error must wait for the state on which it is based. A producer must not be fenced
  // by a record that is then lost.
  if (table_.UncommittedWrites(id) > 0 && !transition.result.needs_producer_id) {
    writes_.RespondWhenCommitted(request, std::move(transition.result), WriteDeadline(now));
  } else {
    writes_.Respond(request, std::move(transition.result));
  }
}

void TransactionShard::DecideWaiting(std::string_view id, Instant now) {
  for (WaitingTransactionRequests::Waiting& waiting : waiting_.Take(id)) Decide(std::move(waiting), now);
}

ErrorCode TransactionShard::Store(std::string_view id, std::optional<TransactionState> next, Instant now,
                                  std::optional<std::string_view> address, bool timed_out) {
  Record record = TransactionRecord(id, next ? &*next : nullptr, host_.TransactionVersion());
  record.durable = next && MustBeDurable(*next);
  // The size is checked here, because a write that the driver refuses also fails later writes of other ids.
  const bool open = next && next->is_open();
  const bool prepared = next && next->is_prepared();
  if (next) record.address = table_.AddressOf(id);
  // The decision of a transaction must not need more room than its earlier records.
  if (next && !prepared && address && record.address.empty()) record.address = *address;
  const size_t batch_bytes =
      kafka::kBatchHeaderSize + MaxEncodedSize(record) + (open && !prepared ? kDecisionReserveBytes : 0);
  const size_t max_batch_bytes = host_.MaxBatchBytes(partition_);
  if (record.encoding_failed || (max_batch_bytes > 0 && batch_bytes > max_batch_bytes)) {
    log::LimitedWarning(
        "coordinator",
        "Cannot store the transactional id {}, because it is too long or its transaction has "
        "too many partitions. Shorten the id, or raise max.message.bytes of __transaction_state.",
        ShortId(id));
    return ErrorCode::kUnknownServerError;
  }
  // The end of a transaction needs no memory, so it is never refused.
  if (address && next && !prepared && !table_.TryReserve(id, *next, *address)) {
    log::LimitedWarning(
        "coordinator",
        "Refused a request for the transactional id {}, because the memory for transactional ids "
        "is exhausted. Reuse ids, or lower transactional.id.expiration.ms.",
        ShortId(id));
    return ErrorCode::kCoordinatorNotAvailable;
  }
  const TransactionState* latest = table_.Latest(id);
  if (latest != nullptr) CheckSuccessor(*latest, next);
  Change change{std::string(id), writes_.next_position(), std::nullopt,
                latest != nullptr && latest->is_prepared()};
  if (prepared) {
    using Outcome = TransactionHost::Outcome;
    change.decision = next->status == TransactionStatus::kPrepareCommit ? Outcome::kCommit : Outcome::kAbort;
    if (timed_out) change.decision = Outcome::kTimeout;
  }
  if (open && (latest == nullptr || !latest->is_open())) next->started_at = now.monotonic;
  if (open && timeout_scan_.due == env::MonotonicTime::Max())
    timeout_scan_.due = now.monotonic + TimeoutScanInterval(config_);
  if (!record.address.empty()) table_.SetAddress(id, record.address);
  table_.Set(id, std::move(next), change.position);
  std::vector<Record> records;
  records.push_back(std::move(record));
  writes_.Append(std::move(records), std::move(change), nullptr, WriteDeadline(now));
  return ErrorCode::kNone;
}

// The decision is replicated, so every later coordinator loads it and sends markers with the same outcome.
// The coordinator epoch lets a partition reject the delayed markers of an earlier coordinator.
void TransactionShard::StartMarkers(std::string_view id, Instant now) {
  const TransactionState* state = table_.Latest(id);
  DOHLE_CHECK(state != nullptr && state->is_prepared() && table_.UncommittedWrites(id) == 0);
  if (state->partitions.empty()) return Complete(id, now);
  MarkerJob job{partition_, std::string(id), {}, state->partitions, unloaded_};
  job.marker.producer_id = state->producer_id;
  job.marker.producer_epoch = ProducerEpoch(state->epoch);
  job.marker.commit = state->status == TransactionStatus::kPrepareCommit;
  job.marker.coordinator_epoch = coordinator_epoch_.value();
  job.marker.transaction_version = static_cast<int8_t>(state->client_transaction_version);
  host_.SendMarkers(std::move(job));
}

TransactionShard::Effects TransactionShard::OnMarkersWritten(std::string_view transactional_id, Instant now,
                                                             bool rejected) {
  Complete(transactional_id, now, rejected);
  return writes_.TakeEffects();
}

void TransactionShard::Complete(std::string_view id, Instant now, bool retire_producer_id) {
  const TransactionState* state = table_.Latest(id);
  DOHLE_CHECK(state != nullptr && table_.UncommittedWrites(id) == 0);
  TransactionState completed = CompleteTransaction(*state, now.wall_ms);
  // If this write fails, the next rejected marker retires the id.
  if (retire_producer_id) RetireProducerId(completed);
  if (Store(id, std::move(completed), now) != ErrorCode::kNone) return RetryCompletionLater(id, now);
  // The first record of the next transaction shares a batch with this one, which saves a round of replication.
  DecideWaiting(id, now);
}

void TransactionShard::RetryCompletionLater(std::string_view id, Instant now) {
  incomplete_ids_.emplace(id);
  retry_due_ = std::min(retry_due_, now.monotonic + kCompletionRetryDelay);
}

TransactionShard::Effects TransactionShard::OnWritten(WritePosition position, Offset base_offset,
                                                      Instant now) {
  std::vector<Change> committed;
  writes_.OnWritten(position, base_offset.value(), [&](Change& change, int64_t) {
    if (change.transactional_id.empty()) return;
    table_.Commit(change.transactional_id, change.position);
    committed.push_back(std::move(change));
  });
  for (const Change& change : committed) {
    if (!change.decision) continue;
    host_.Count(*change.decision);
    StartMarkers(change.transactional_id, now);
  }
  // Some requests may have waited only because their id had too many writes in progress.
  for (const Change& change : committed) DecideWaiting(change.transactional_id, now);
  return writes_.TakeEffects();
}

TransactionShard::Effects TransactionShard::OnWritesRefused(WritePosition first, ErrorCode error,
                                                            Instant now) {
  std::vector<std::string> reverted;
  writes_.Fail(first, error, [&](const Change& change) {
    if (change.transactional_id.empty()) return;
    table_.Revert(change.transactional_id, first - 1);
    // A completion is repeated without its markers, which are already written.
    if (change.completes) RetryCompletionLater(change.transactional_id, now);
    reverted.push_back(change.transactional_id);
  });
  for (const std::string& id : reverted) DecideWaiting(id, now);
  return writes_.TakeEffects();
}

env::MonotonicTime TransactionShard::NextDeadline() const {
  return std::min(
      {writes_.NextDeadline(), waiting_.NextDeadline(), retry_due_, timeout_scan_.due, expiry_scan_.due});
}

TransactionShard::Effects TransactionShard::Advance(Instant now) {
  writes_.Expire(now.monotonic);
  while (const std::optional<RequestId> request = waiting_.TakeExpired(now.monotonic))
    writes_.Respond(*request, {.error = ErrorCode::kConcurrentTransactions});
  if (retry_due_ <= now.monotonic) {
    retry_due_ = env::MonotonicTime::Max();
    for (const std::string& id : std::exchange(incomplete_ids_, {})) Complete(id, now);
  }
  if (timeout_scan_.due <= now.monotonic) ScanForTimeouts(now);
  if (expiry_scan_.due <= now.monotonic) ScanForExpiredIds(now);
  return writes_.TakeEffects();
}

TransactionShard::Effects TransactionShard::AbortIfTimedOut(std::string_view transactional_id,
                                                            ProducerId unused_producer_id, Instant now) {
  AbortTimedOut(transactional_id, unused_producer_id, now);
  return writes_.TakeEffects();
}

void TransactionShard::AbortTimedOut(std::string_view id, ProducerId unused_producer_id, Instant now) {
  const TransactionState* state = table_.Latest(id);
  if (state == nullptr || state->status != TransactionStatus::kOngoing || !DOHLE_RULE(abort_on_timeout))
    return;
  // The wall clock covers the time under earlier coordinators. The monotonic clock ends the transaction even if
  // its start time lies in the future, because the clocks differ or were set back.
  const absl::Duration seen_for = now.monotonic - std::max(state->started_at, loaded_at_);
  if (state->start_ms >= now.wall_ms - state->timeout_ms && seen_for <= absl::Milliseconds(state->timeout_ms))
    return;
  Transition abort = AbortAndFence(*state, Context(unused_producer_id, now));
  if (abort.result.needs_producer_id) return host_.AbortWithProducerId(partition_, std::string(id));
  log::LimitedWarning("coordinator",
                      "Aborting the transaction of {}, because it has been open for longer than its "
                      "transaction.timeout.ms of {}.",
                      ShortId(id), state->timeout_ms);
  // If the write fails, the next scan tries again.
  Store(id, std::move(abort.next), now, std::nullopt, /*timed_out=*/true);
}

void TransactionShard::ScanForTimeouts(Instant now) {
  const std::set<std::string_view>& open = table_.open_ids();
  auto next = open.lower_bound(timeout_scan_.next_id);
  // An aborted transaction stays in the index until it is complete, so the iterator remains valid.
  for (size_t count = 0; next != open.end() && count < kMaxIdsPerTurn; ++next, ++count)
    AbortTimedOut(*next, kNoProducerId, now);
  if (next != open.end()) {
    timeout_scan_.next_id = *next;
    return;
  }
  // A failed write can only turn a completed transaction into a prepared one, which needs no scan.
  timeout_scan_ = {};
  if (!open.empty()) timeout_scan_.due = now.monotonic + TimeoutScanInterval(config_);
}

void TransactionShard::ScanForExpiredIds(Instant now) {
  const TransactionTable::Entries& entries = table_.entries();
  auto next = entries.lower_bound(expiry_scan_.next_id);
  // An entry stays in the table until its tombstone is committed, so the iterator remains valid.
  for (size_t count = 0; next != entries.end() && count < kMaxIdsPerTurn; ++next, ++count) {
    const TransactionState* state = next->second.state.Latest();
    if (state == nullptr || state->is_open() || next->second.uncommitted_writes > 0) continue;
    if (state->update_ms <= now.wall_ms - config_.transactional_id_expiration_ms)
      Store(next->first, std::nullopt, now);
  }
  if (next == entries.end()) {
    expiry_scan_ = {now.monotonic + ExpiryScanInterval(config_), ""};
  } else {
    // The pause keeps the tombstones from filling the write queue.
    expiry_scan_ = {now.monotonic + absl::Milliseconds(20), next->first};
  }
}

TransitionContext TransactionShard::Context(ProducerId unused_producer_id, Instant now) const {
  return {now.wall_ms, host_.TransactionVersion(), unused_producer_id};
}

env::MonotonicTime TransactionShard::WriteDeadline(Instant now) const {
  return now.monotonic + absl::Milliseconds(config_.write_timeout_ms);
}

ShardProducers TransactionShard::Producers(ProducerSelection selection) const {
  ShardProducers result{partition_, coordinator_epoch_, {}};
  if (selection == ProducerSelection::kAll) {
    for (const auto& [id, entry] : table_.entries()) {
      if (const TransactionState* state = Committed(entry)) result.producers.push_back(state->producer_id);
    }
    return result;
  }
  // An uncommitted write is either the decision, which has had no effect yet, or follows the last marker.
  for (const std::string_view id : table_.open_ids()) {
    const TransactionState& state = *table_.Latest(id);
    if (state.status == TransactionStatus::kPrepareCommit && table_.UncommittedWrites(id) == 0)
      result.producers.push_back(state.producer_id);
  }
  return result;
}

std::string TransactionShard::Summary() const {
  return fmt::format("{} transactional ids and {} open transactions", table_.entries().size(),
                     table_.open_ids().size());
}

}  // namespace dohle::coordinator
