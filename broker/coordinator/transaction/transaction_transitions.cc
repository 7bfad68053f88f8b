#include "broker/coordinator/transaction/transaction_transitions.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::coordinator {
namespace {

using kafka::ErrorCode;

Transition Refuse(ErrorCode error) { return {{.error = error}, std::nullopt}; }

Transition AskForProducerId() { return {{.needs_producer_id = true}, std::nullopt}; }

// Returns a transition to `next` whose result names the producer of the next transaction.
Transition MoveTo(TransactionState next) {
  ProducerIdAndEpoch producer{next.producer_id, next.epoch};
  if (next.next_producer_id != kNoProducerId) producer = {next.next_producer_id, 0};
  return {{.producer = producer}, std::move(next)};
}

// Returns the copy of `state` with which every transition begins.
TransactionState Successor(const TransactionState& state, TransactionStatus status, int64_t now_ms) {
  TransactionState next = state;
  next.previous_producer_id = state.producer_id;
  next.status = status;
  next.update_ms = now_ms;
  return next;
}

// Returns whether `producer` has the last epoch of the id that `state` has just replaced.
bool IsReplacedProducer(const TransactionState& state, ProducerIdAndEpoch producer) {
  if (producer.id == kNoProducerId || producer.id != state.previous_producer_id) return false;
  if (producer.epoch == kLastProducerEpoch) return state.epoch == 0;
  if (producer.id == state.producer_id || producer.epoch < 0) return false;
  // The id was in doubt. InitProducerId starts the new one at the epoch 0, whereas an abort continues the epochs.
  return producer.epoch == (state.epoch == 0 ? state.last_epoch : state.epoch - 1);
}

// Returns whether the log may have lost epochs or partitions of the producer id. Such an id must not outlive an abort.
// A forgotten partition gets no marker, so the next commit of the same id would include the aborted records there.
// EndTxn can return a new id only from version 5 on.
bool IsInDoubt(const TransactionState& state, const TransitionContext& context) {
  return state.loaded && state.producer_id < context.end_of_doubtful_producers;
}

// Returns whether a producer with the right id may work with `epoch`.
bool IsCurrentEpoch(const TransactionState& state, int16_t epoch) {
  if (epoch > kLastProducerEpoch) return false;
  return epoch == state.epoch || (!DOHLE_RULE(fence_old_epochs) && epoch < state.epoch);
}

// Decides the outcome of a transaction. With `bump_epoch`, the markers get the next epoch, so that the leaders
// reject all later records of this transaction.
Transition Prepare(const TransactionState& state, bool commit, bool bump_epoch,
                   const TransitionContext& context) {
  TransactionState next = Successor(
      state, commit ? TransactionStatus::kPrepareCommit : TransactionStatus::kPrepareAbort, context.now_ms);
  if (state.status != TransactionStatus::kOngoing) next.start_ms = context.now_ms;
  next.client_transaction_version = bump_epoch ? kEpochPerTransactionVersion : int16_t{0};
  if (!bump_epoch) return MoveTo(std::move(next));
  next.last_epoch = state.epoch;
  if (state.epoch < kLastProducerEpoch) {
    ++next.epoch;
    return MoveTo(std::move(next));
  }
  if (context.unused_producer_id == kNoProducerId) return AskForProducerId();
  next.epoch = INT16_MAX;
  next.next_producer_id = context.unused_producer_id;
  return MoveTo(std::move(next));
}

// Gives `next` an unused producer id.
Transition ReplaceProducerId(TransactionState next, const TransitionContext& context) {
  if (context.unused_producer_id == kNoProducerId) return AskForProducerId();
  next.producer_id = context.unused_producer_id;
  next.epoch = 0;
  next.loaded = false;
  return MoveTo(std::move(next));
}

Transition DecideInit(const TransactionState* state, ProducerIdAndEpoch producer, const InitOperation& init,
                      const TransitionContext& context) {
  if (state == nullptr) {
    return ReplaceProducerId({.previous_producer_id = context.unused_producer_id,
                              .timeout_ms = init.timeout_ms,
                              .update_ms = context.now_ms},
                             context);
  }
  if (state->is_prepared()) return Refuse(ErrorCode::kConcurrentTransactions);
  const bool continues = producer.id != kNoProducerId;
  const bool replaced = producer.id != state->producer_id && IsReplacedProducer(*state, producer);
  if (continues && producer.id != state->producer_id && !replaced) return Refuse(ErrorCode::kProducerFenced);
  if (state->status == TransactionStatus::kOngoing) {
    // The transaction belongs to a later instance, which a fenced producer must not disturb.
    if (replaced || (continues && producer.epoch < state->epoch)) return Refuse(ErrorCode::kProducerFenced);
    Transition abort = AbortAndFence(*state, context);
    if (abort.next) abort.result = {.error = ErrorCode::kConcurrentTransactions};
    return abort;
  }
  const bool current = !continues || (!replaced && producer.epoch == state->epoch);
  // A retry gets the same epoch again. An instance that starts afresh clears `last_epoch`, so the producer
  // that it has fenced cannot pass as a retry.
  const bool retry = !current && producer.epoch == state->last_epoch;
  if (!current && !retry) return Refuse(ErrorCode::kProducerFenced);

  TransactionState next = Successor(*state, TransactionStatus::kEmpty, context.now_ms);
  next.timeout_ms = init.timeout_ms;
  next.start_ms = -1;
  next.last_epoch = continues ? producer.epoch : kUnsetEpoch;
  // The response to this retry can be lost too.
  if (replaced) next.previous_producer_id = producer.id;
  const int epoch = state->epoch + (retry ? 0 : 1);
  // A new instance cannot reveal the epochs of its predecessor (see GiveUpEpochs()), and a running one is aborting.
  if (epoch > kLastProducerEpoch || IsInDoubt(*state, context))
    return ReplaceProducerId(std::move(next), context);
  next.epoch = static_cast<int16_t>(epoch);
  return MoveTo(std::move(next));
}

Transition DecideAdd(const TransactionState& state, const TransactionRequest& request,
                     const AddOperation& add, const TransitionContext& context) {
  // The producer may already use the id that replaces the stored one when the markers are written.
  if (state.is_prepared() && !add.verify_only) return Refuse(ErrorCode::kConcurrentTransactions);
  const bool has_next_id =
      request.producer.id == state.next_producer_id && request.producer.id != kNoProducerId;
  if (has_next_id) return Refuse(ErrorCode::kConcurrentTransactions);
  if (request.producer.id != state.producer_id) return Refuse(ErrorCode::kInvalidProducerIdMapping);
  if (!IsCurrentEpoch(state, request.producer.epoch)) return Refuse(ErrorCode::kProducerFenced);
  if (state.is_prepared()) return Refuse(ErrorCode::kConcurrentTransactions);

  PartitionSet missing = PartitionDifference(add.partitions, state.partitions);
  if (add.verify_only) return {{.unverified = std::move(missing)}, std::nullopt};
  const bool ongoing = state.status == TransactionStatus::kOngoing;
  // No record is needed. The shard holds the result until the record that added the partitions is replicated.
  if (ongoing && missing.empty()) return {};
  TransactionState next = Successor(state, TransactionStatus::kOngoing, context.now_ms);
  if (!ongoing) next.start_ms = context.now_ms;
  next.client_transaction_version = request.epoch_per_transaction ? kEpochPerTransactionVersion : int16_t{0};
  MergePartitions(missing, &next.partitions);
  return MoveTo(std::move(next));
}

// Decides EndTxn in versions 0 to 4, in which all transactions of a producer have the same epoch.
Transition DecideEndWithSameEpoch(const TransactionState& state, ProducerIdAndEpoch producer, bool commit,
                                  const TransitionContext& context) {
  if (producer.id != state.producer_id) return Refuse(ErrorCode::kInvalidProducerIdMapping);
  if (!IsCurrentEpoch(state, producer.epoch)) return Refuse(ErrorCode::kProducerFenced);
  if (state.is_prepared()) return Refuse(ErrorCode::kConcurrentTransactions);
  if (state.status == TransactionStatus::kOngoing)
    return Prepare(state, commit, /*bump_epoch=*/false, context);
  if (state.status != (commit ? TransactionStatus::kCompleteCommit : TransactionStatus::kCompleteAbort))
    return Refuse(ErrorCode::kInvalidTxnState);
  return {{.producer = {state.producer_id, state.epoch}}, std::nullopt};
}

// Decides an EndTxn request of version 5 that belongs to the transaction which has just been completed.
Transition DecideEndOfCompleted(const TransactionState& state, bool commit,
                                const TransitionContext& context) {
  // Repeating the stored outcome is safe, because the old epoch cannot belong to a later transaction.
  DOHLE_CHECK(!state.is_open() && state.status != TransactionStatus::kEmpty);
  const bool committed = state.status == TransactionStatus::kCompleteCommit;
  if (commit != committed) return Refuse(commit ? ErrorCode::kProducerFenced : ErrorCode::kInvalidTxnState);
  if (state.epoch <= kLastProducerEpoch && (commit || !IsInDoubt(state, context)))
    return {{.producer = {state.producer_id, state.epoch}}, std::nullopt};
  // The id is in doubt, or its last transaction was completed without a new id. A fence below transaction.version 2
  // does that, and so does a coordinator that has loaded a record of version 0.
  Transition replaced = ReplaceProducerId(Successor(state, state.status, context.now_ms), context);
  // The unchanged epoch lets even the next coordinator distinguish a retry from an earlier instance.
  if (replaced.next && state.epoch <= kLastProducerEpoch)
    replaced.result.producer.epoch = replaced.next->epoch = state.epoch;
  return replaced;
}

// Decides EndTxn in version 5, in which the end of a transaction raises the epoch.
Transition DecideEndWithNextEpoch(const TransactionState& state, ProducerIdAndEpoch producer, bool commit,
                                  const TransitionContext& context) {
  // This check comes first, because the producer would otherwise be fenced by its own request (KAFKA-18464).
  if (state.is_prepared()) return Refuse(ErrorCode::kConcurrentTransactions);
  const bool replaced = IsReplacedProducer(state, producer);
  if (producer.id != state.producer_id && !replaced) return Refuse(ErrorCode::kInvalidProducerIdMapping);
  const bool ongoing = state.status == TransactionStatus::kOngoing;
  // The stored outcome of a retired id belongs to an earlier epoch than the one before the current epoch.
  const bool completed = !ongoing && state.status != TransactionStatus::kEmpty && !state.is_retired();
  if (completed && (replaced || producer.epoch + 1 == state.epoch))
    return DecideEndOfCompleted(state, commit, context);
  if (replaced || !IsCurrentEpoch(state, producer.epoch)) return Refuse(ErrorCode::kProducerFenced);
  // A producer whose only Produce request has failed cannot know whether a partition was added, so it may abort
  // a transaction that has not started.
  if (commit && !ongoing) return Refuse(ErrorCode::kInvalidTxnState);
  Transition prepared = Prepare(state, commit, /*bump_epoch=*/true, context);
  // The retry finds the transaction complete, and gets a new id.
  if (prepared.next && !commit && IsInDoubt(state, context))
    prepared.result = {.error = ErrorCode::kConcurrentTransactions};
  return prepared;
}

// Returns whether `producer` has an epoch that only a lost record can have granted.
bool RevealsLostEpochs(const TransactionState& state, ProducerIdAndEpoch producer) {
  return state.loaded && producer.id == state.producer_id && producer.epoch > state.epoch &&
         producer.epoch <= kLastProducerEpoch;
}

// Ensures that no epoch is granted twice. The partitions remember the batches of the lost epochs, so they would take
// new batches for duplicates of those, and a new commit would include the records of a lost transaction.
Transition GiveUpEpochs(const TransactionState& state, int64_t now_ms) {
  DOHLE_CHECK(!state.is_prepared());
  TransactionState next = Successor(state, state.status, now_ms);
  next.has_lost_epochs = next.is_open();
  if (!next.is_open()) RetireProducerId(next);
  return {{.error = ErrorCode::kProducerFenced}, std::move(next)};
}

}  // namespace

Transition DecideRequest(const TransactionState* state, const TransactionRequest& request,
                         const TransitionContext& context) {
  // A request waits for a prepared transaction, and is then decided again.
  if (state != nullptr && !state->is_prepared() && !state->has_lost_epochs &&
      RevealsLostEpochs(*state, request.producer)) {
    return GiveUpEpochs(*state, context.now_ms);
  }
  if (const auto* init = std::get_if<InitOperation>(&request.operation))
    return DecideInit(state, request.producer, *init, context);
  if (state == nullptr) return Refuse(ErrorCode::kInvalidProducerIdMapping);
  if (const auto* add = std::get_if<AddOperation>(&request.operation))
    return DecideAdd(*state, request, *add, context);
  const bool commit = std::get<EndOperation>(request.operation).commit;
  return request.epoch_per_transaction ? DecideEndWithNextEpoch(*state, request.producer, commit, context)
                                       : DecideEndWithSameEpoch(*state, request.producer, commit, context);
}

Transition AbortAndFence(const TransactionState& state, const TransitionContext& context) {
  DOHLE_CHECK(state.status == TransactionStatus::kOngoing);
  const bool bump_epoch = context.transaction_version >= kEpochPerTransactionVersion;
  Transition abort = Prepare(state, /*commit=*/false, bump_epoch, context);
  if (bump_epoch) return abort;
  // The older protocol raises the epoch too, but it does not let the fenced producer continue.
  if (state.epoch < INT16_MAX) ++abort.next->epoch;
  abort.next->last_epoch = kUnsetEpoch;
  return abort;
}

TransactionState CompleteTransaction(const TransactionState& state, int64_t now_ms) {
  DOHLE_CHECK(state.is_prepared());
  const bool commit = state.status == TransactionStatus::kPrepareCommit;
  TransactionState next = Successor(
      state, commit ? TransactionStatus::kCompleteCommit : TransactionStatus::kCompleteAbort, now_ms);
  next.partitions.clear();
  if (state.next_producer_id != kNoProducerId) {
    next.producer_id = std::exchange(next.next_producer_id, kNoProducerId);
    next.epoch = 0;
  } else if (state.has_lost_epochs) {
    RetireProducerId(next);
  }
  next.has_lost_epochs = false;
  return next;
}

void RetireProducerId(TransactionState& state) {
  DOHLE_CHECK(!state.is_open());
  state.epoch = INT16_MAX;
  state.last_epoch = kUnsetEpoch;
  state.start_ms = -1;
}

}  // namespace dohle::coordinator
