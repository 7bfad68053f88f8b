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

// Returns how many producers each log may keep, so that the sum is at most `total`. Up to three quarters of `total` are
// first set aside for the established producers, so that new ids in other logs cannot displace them.
std::vector<size_t> ProducerShares(std::span<const ProducerCounts> logs, size_t total);

}  // namespace dohle::replica
