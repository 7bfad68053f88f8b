#include "broker/replica/partition/rejected_producers.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/kafka/record_batch.h"

namespace dohle::replica {
namespace {

constexpr int kMaxLaterBatches = 4;
constexpr size_t kMaxRejections = 64;

bool Precedes(const ProducerSequence& one, const ProducerSequence& other) {
  return one.epoch == other.epoch && storage::SequencePrecedes(one.base_sequence, other.base_sequence);
}

}  // namespace

std::optional<ProducerSequence> SequenceOf(std::span<const char> batches) {
  const auto batch = kafka::BatchCursor({batches.data(), batches.size()}).Next();
  if (!batch || !batch->has_producer_id() || batch->is_control()) return std::nullopt;
  return ProducerSequence{batch->producer_id(), batch->producer_epoch(), batch->base_sequence()};
}

bool LeavesGap(const storage::ProducerEntry& known, const ProducerSequence& batch) {
  return batch.epoch == known.epoch && batch.base_sequence > 0 &&
         storage::SequencePrecedes(known.last_sequence(), batch.base_sequence - 1);
}

bool AllowGapAfterLoss(storage::Log& log, std::span<const char> batches,
                       absl::FunctionRef<bool(LeaderEpoch)> has_loss_since) {
  const std::optional<ProducerSequence> batch = SequenceOf(batches);
  if (!batch || !log.KnowsProducer(batch->producer)) return false;
  const storage::ProducerEntry& known = log.producers().producers().at(batch->producer);
  if (known.transactional || known.in_transaction() || known.batch_count == 0 || !LeavesGap(known, *batch))
    return false;
  // If retention has deleted the producer's last batch, the leader epoch at the log start offset serves as an
  // upper bound for the epoch of that batch.
  const LeaderEpoch epoch =
      log.EpochForOffset(std::max(known.last_batch()->last_offset, log.log_start_offset()));
  if (!has_loss_since(known.leader_epoch == kNoLeaderEpoch ? epoch : known.leader_epoch)) return false;
  log.AllowSequenceGap(batch->producer, batch->base_sequence);
  return true;
}

StatusOr<storage::AppendResult> RejectedProducers::OnAppend(std::span<const char> batches,
                                                            StatusOr<storage::AppendResult> appended) {
  if (appended.ok() && empty()) return appended;
  const auto sequence = SequenceOf(batches);
  if (!sequence) return appended;
  if (!appended.ok()) {
    RecordRejection(*sequence, appended.status());
  } else if (appended->rejection == kafka::ErrorCode::kOutOfOrderSequenceNumber) {
    DOHLE_RETURN_IF_ERROR(TakeError(sequence->producer));
  } else if (appended->rejection == kafka::ErrorCode::kNone) {
    Forget(sequence->producer);
  }
  return appended;
}

std::vector<RejectedProducers::Rejection>::iterator RejectedProducers::Find(ProducerId producer) {
  return std::ranges::find(rejections_, producer, [](const Rejection& one) { return one.first.producer; });
}

void RejectedProducers::RecordRejection(const ProducerSequence& batch, Status cause) {
  DOHLE_CHECK(!cause.ok() && rejections_.size() <= kMaxRejections);
  ProducerSequence first = batch;
  if (const auto found = Find(batch.producer); found != rejections_.end()) {
    if (Precedes(found->first, batch)) first = found->first;
    rejections_.erase(found);
  }
  if (rejections_.size() == kMaxRejections) rejections_.erase(rejections_.begin());
  rejections_.push_back({first, std::move(cause), kMaxLaterBatches});
}

void RejectedProducers::Forget(ProducerId producer) {
  if (const auto found = Find(producer); found != rejections_.end()) rejections_.erase(found);
}

Status RejectedProducers::TakeError(ProducerId producer) {
  const auto found = Find(producer);
  if (found == rejections_.end()) return OkStatus();
  DOHLE_CHECK(found->left > 0);
  Status cause = found->cause;
  if (--found->left == 0) rejections_.erase(found);
  return cause;
}

Status RejectedProducers::TakeErrorBefore(const ProducerSequence& batch) {
  const auto found = Find(batch.producer);
  if (found == rejections_.end() || !Precedes(found->first, batch)) return OkStatus();
  return TakeError(batch.producer);
}

}  // namespace dohle::replica
