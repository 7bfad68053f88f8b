#include "broker/replica/rejected_producers.h"

#include <algorithm>
#include <utility>

namespace dohle::replica {
namespace {

constexpr int kMaxLaterBatches = 4;
constexpr size_t kMaxProducers = 64;

// Returns true if `one` precedes `other` in the same epoch. Sequence numbers wrap, but those of a producer's
// in-flight batches are close to each other.
bool Precedes(const ProducerSequence& one, const ProducerSequence& other) {
  constexpr uint32_t kHalf = uint32_t{1} << 30;
  const uint32_t distance =
      (static_cast<uint32_t>(other.base_sequence) - static_cast<uint32_t>(one.base_sequence)) & INT32_MAX;
  return one.epoch == other.epoch && distance > 0 && distance < kHalf;
}

}  // namespace

std::vector<RejectedProducers::Refused>::iterator RejectedProducers::Find(ProducerId producer) {
  return std::find_if(refused_.begin(), refused_.end(),
                      [producer](const Refused& one) { return one.first.producer == producer; });
}

void RejectedProducers::RecordRejection(const ProducerSequence& batch, Status cause) {
  ProducerSequence first = batch;
  if (const auto found = Find(batch.producer); found != refused_.end()) {
    if (Precedes(found->first, batch)) first = found->first;
    refused_.erase(found);
  }
  if (refused_.size() == kMaxProducers) refused_.erase(refused_.begin());
  refused_.push_back({first, std::move(cause), kMaxLaterBatches});
}

void RejectedProducers::Forget(ProducerId producer) {
  if (const auto found = Find(producer); found != refused_.end()) refused_.erase(found);
}

Status RejectedProducers::TakeError(ProducerId producer) {
  const auto found = Find(producer);
  if (found == refused_.end()) return OkStatus();
  Status cause = found->cause;
  if (--found->left == 0) refused_.erase(found);
  return cause;
}

Status RejectedProducers::TakeErrorBefore(const ProducerSequence& batch) {
  const auto found = Find(batch.producer);
  if (found == refused_.end() || !Precedes(found->first, batch)) return OkStatus();
  return TakeError(batch.producer);
}

}  // namespace dohle::replica
