#include "broker/replica/partition/verification_guards.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::replica {

std::shared_ptr<const kafka::VerificationGuard> VerificationGuards::Issue(ProducerId producer,
                                                                          ProducerEpoch epoch,
                                                                          int32_t base_sequence,
                                                                          LeaderEpoch leader_epoch) {
  if (entries_.size() >= prune_at_) {
    std::erase_if(entries_, [](const auto& entry) { return entry.second.guard.expired(); });
    prune_at_ = std::max(kMaxIdleEntries, 2 * entries_.size());
  }
  Entry& entry = entries_[{producer, epoch}];
  std::shared_ptr<const kafka::VerificationGuard> guard = entry.guard.lock();
  if (guard == nullptr || guard->leader_epoch != leader_epoch) {
    guard = std::make_shared<const kafka::VerificationGuard>(kafka::VerificationGuard{leader_epoch});
    entry.guard = guard;
  }
  if (base_sequence >= 0) entry.lowest_sequence = std::min(entry.lowest_sequence, base_sequence);
  return guard;
}

std::optional<storage::AppendResult> VerificationGuards::Check(
    const storage::BatchHeader& batch, storage::AppendOrigin origin,
    const kafka::AppendVerification& verification, const storage::ProducerStates& producers) const {
  using kafka::ErrorCode;
  DOHLE_CHECK(batch.transactional() &&
              !producers.HasOngoingTransaction(batch.producer_id, batch.producer_epoch));
  // If the batch is a duplicate or has an old producer epoch, the log decides. Its result takes precedence
  // over INVALID_TXN_STATE, which is fatal for Kafka Streams (KAFKA-19690).
  const std::optional<storage::AppendResult> by_log = producers.Check(batch, std::nullopt, origin);
  if (by_log && (by_log->duplicate || by_log->rejection == ErrorCode::kInvalidProducerEpoch))
    return std::nullopt;
  const auto entry = entries_.find({batch.producer_id, batch.producer_epoch});
  const bool guarded = verification.guard != nullptr && entry != entries_.end() &&
                       entry->second.guard.lock() == verification.guard;
  if (!guarded && DOHLE_RULE(check_verification_guard)) {
    return storage::AppendResult{
        .rejection = ErrorCode::kInvalidTxnState,
        .rejection_reason = fmt::format("The transaction of producer {} ended before its batch arrived",
                                        batch.producer_id.value())};
  }
  const storage::ProducerEntry* known = producers.FindTransactional(batch.producer_id);
  if (origin == storage::AppendOrigin::kCoordinator ||
      (known != nullptr && (by_log || known->batch_count > 0)))
    return std::nullopt;
  // The log knows no batch of this producer, so it would accept any sequence number. The producer may still
  // be retrying an earlier batch whose verification has failed. If the log accepted this later batch first,
  // every such retry would be out of order.
  const int32_t expected = verification.bumps_epoch ? 0 : guarded ? entry->second.lowest_sequence : INT32_MAX;
  if (batch.base_sequence <= expected) return std::nullopt;
  return storage::AppendResult{
      .rejection = ErrorCode::kOutOfOrderSequenceNumber,
      .rejection_reason =
          fmt::format("The transaction of producer {} must begin with sequence number {}, not {}",
                      batch.producer_id.value(), expected, batch.base_sequence)};
}

void VerificationGuards::OnMarker(const kafka::TransactionMarker& marker) {
  const std::pair own(marker.producer_id, marker.producer_epoch);
  // A marker that bumps the producer epoch carries the epoch of the next transaction. The guard for that
  // epoch stays valid, because the first batch of the next transaction may have been waiting for exactly this
  // marker.
  const auto end = marker.bumps_epoch() ? entries_.lower_bound(own) : entries_.upper_bound(own);
  entries_.erase(entries_.lower_bound({marker.producer_id, ProducerEpoch(INT16_MIN)}), end);
}

}  // namespace dohle::replica
