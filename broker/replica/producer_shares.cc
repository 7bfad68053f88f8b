#include "broker/replica/producer_shares.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/client_budget.h"

namespace dohle::replica {

std::vector<size_t> ProducerShares(std::span<const ProducerCounts> logs, size_t total) {
  // Each log asks for twice the number of its established producers, because its eviction guarantees them
  // only half of the log's share.
  std::vector<size_t> shares;
  for (const ProducerCounts& counts : logs) shares.push_back(std::min(counts.all, 2 * counts.established));
  const size_t max_reserved = FairShare(shares, total / 4 * 3);
  std::vector<size_t> others;
  for (size_t i = 0; i < logs.size(); ++i) {
    shares[i] = std::min(shares[i], max_reserved);
    DOHLE_CHECK(shares[i] <= total);
    total -= shares[i];
    others.push_back(logs[i].all - shares[i]);
  }
  const size_t max_others = FairShare(others, total);
  for (size_t i = 0; i < logs.size(); ++i) shares[i] += std::min(others[i], max_others);
  return shares;
}

}  // namespace dohle::replica
