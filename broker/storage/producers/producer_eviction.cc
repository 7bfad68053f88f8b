#include "broker/storage/producers/producer_eviction.h"

#include <algorithm>
#include <tuple>

namespace dohle::storage {
namespace {

// Offsets decide instead of timestamps, because clients choose the timestamps.
struct EvictionCandidate {
  ProducerId id;
  int64_t known_since = -1;
  int64_t last_offset = -1;
  size_t standing = 0;
};

size_t StandingOf(const ProducerEntry& entry) {
  // A snapshot holds only the last batch, and a new epoch discards the batches of a transactional producer.
  return entry.transactional || entry.batches_forgotten ? ProducerEntry::kRetainedBatches : entry.batch_count;
}

// Removes the `count` candidates with the highest ranks.
template <typename Rank>
void SpareHighest(std::vector<EvictionCandidate>& candidates, size_t count, Rank rank) {
  const auto first_spared = candidates.end() - static_cast<ptrdiff_t>(std::min(count, candidates.size()));
  std::ranges::nth_element(candidates, first_spared, {},
                           [&rank](const EvictionCandidate& one) { return std::pair(rank(one), one.id); });
  candidates.erase(first_spared, candidates.end());
}

}  // namespace

size_t CountEstablishedProducers(const ProducerStates& states) {
  return static_cast<size_t>(std::ranges::count_if(
      states.producers(), [](const auto& entry) { return StandingOf(entry.second) > 1; }));
}

std::vector<ProducerId> ProducersToForget(const ProducerStates& states, size_t keep) {
  std::vector<EvictionCandidate> candidates;
  candidates.reserve(states.producers().size());
  for (const auto& [id, entry] : states.producers()) {
    if (entry.in_transaction()) continue;
    EvictionCandidate candidate{
        .id = id, .known_since = entry.known_since.value(), .standing = StandingOf(entry)};
    if (const ProducerBatch* last = entry.last_batch()) candidate.last_offset = last->last_offset.value();
    candidates.push_back(candidate);
  }
  SpareHighest(candidates, keep / 4, [](const EvictionCandidate& one) { return one.last_offset; });
  SpareHighest(candidates, keep - keep / 4 * 2,
               [](const EvictionCandidate& one) { return std::pair(one.standing, one.last_offset); });
  SpareHighest(candidates, keep / 4, [](const EvictionCandidate& one) { return -one.known_since; });
  std::vector<ProducerId> ids;
  ids.reserve(candidates.size());
  for (const EvictionCandidate& candidate : candidates) ids.push_back(candidate.id);
  return ids;
}

}  // namespace dohle::storage
