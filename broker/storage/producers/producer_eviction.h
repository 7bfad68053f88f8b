// Decides which producers a log forgets when it has too many. The functions are pure.
//
// Any client can invent producer ids, and a forgotten producer loses its deduplication. A flood of new ids must therefore
// not displace the producers that have written before it, or those that keep writing.
#pragma once

#include <cstddef>
#include <vector>

#include "broker/storage/producers/producer_state.h"

namespace dohle::storage {

// Returns how many of the producers have written more than one batch, use transactions, or date from before the log
// was loaded.
size_t CountEstablishedProducers(const ProducerStates& states);

// Returns the producers to forget so that at most `keep` remain, besides those with an open transaction. A quarter of
// `keep` goes to the producers that have written last, and a quarter to those that the log has known longest. The rest
// goes to the producers with the most retained batches, which puts the established ones first.
std::vector<ProducerId> ProducersToForget(const ProducerStates& states, size_t keep);

}  // namespace dohle::storage
