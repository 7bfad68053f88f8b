// Divides a broker's limit on remembered producers among its logs. The function is pure.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

namespace dohle::replica {

struct ProducerCounts {
  size_t all = 0;
  size_t established = 0;  // See storage::CountEstablishedProducers().
};

// Returns how many producers each log may keep, so that the sum is at most `total`. Up to three quarters of
// `total` are reserved for established producers, such as those that have written more than one batch. A
// flood of new producer ids in one log then cannot displace the established producers of another log.
std::vector<size_t> ProducerShares(std::span<const ProducerCounts> logs, size_t total);

}  // namespace dohle::replica
