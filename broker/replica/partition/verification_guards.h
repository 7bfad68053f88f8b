// Keeps the verification guards that a partition's leader has issued, and decides whether a batch may open a
// transaction (KIP-890). lib/kafka/append_verification.h explains the protocol.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "broker/storage/producers/producer_state.h"
#include "lib/kafka/append_verification.h"
#include "lib/kafka/transaction_marker.h"

namespace dohle::replica {

// This class performs no I/O and is not thread-safe. It belongs to the lane of its partition.
class VerificationGuards {
 public:
  // Above this number of entries, those for which no request is in progress are forgotten.
  static constexpr size_t kMaxIdleEntries = 1000;

  // Returns the guard for a batch that is about to be verified. Concurrent requests of the same producer epoch
  // share one guard. `base_sequence` is -1 for a batch without sequence numbers.
  std::shared_ptr<const kafka::VerificationGuard> Issue(ProducerId producer, ProducerEpoch epoch,
                                                        int32_t base_sequence, LeaderEpoch leader_epoch);

  // Returns the rejection for `batch`, or nothing if the log should decide. `batch` must be transactional and
  // must not belong to an open transaction.
  std::optional<storage::AppendResult> Check(const storage::BatchHeader& batch, storage::AppendOrigin origin,
                                             const kafka::AppendVerification& verification,
                                             const storage::ProducerStates& producers) const;

  // Records that the producer's transaction is now open, so that its batches need no guard.
  void OnTransactionOpened(ProducerId producer, ProducerEpoch epoch) { entries_.erase({producer, epoch}); }
  // Revokes the guards of all transactions that `marker` may have ended.
  void OnMarker(const kafka::TransactionMarker& marker);

  size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    std::weak_ptr<const kafka::VerificationGuard> guard;  // It expires when no request holds the guard.
    int32_t lowest_sequence = INT32_MAX;  // The lowest sequence number that has asked for a guard.
  };

  std::map<std::pair<ProducerId, ProducerEpoch>, Entry> entries_;
  size_t prune_at_ = kMaxIdleEntries;
};

}  // namespace dohle::replica
