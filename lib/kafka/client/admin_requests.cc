#include "lib/kafka/client/admin_requests.h"

#include <algorithm>

namespace dohle::kafka::client {

std::vector<Slice> SplitByCost(const std::vector<size_t>& costs, size_t max_items, size_t max_cost) {
  std::vector<Slice> slices;
  size_t sum = 0;
  for (size_t i = 0; i < costs.size(); ++i) {
    if (slices.empty() || i - slices.back().begin == max_items || sum + costs[i] > max_cost) {
      slices.push_back({i, i});
      sum = 0;
    }
    slices.back().end = i + 1;
    sum += costs[i];
  }
  return slices;
}

std::vector<Slice> SplitByCount(size_t n, size_t max_items) {
  std::vector<Slice> slices;
  for (size_t i = 0; i < n; i += max_items) slices.push_back({i, std::min(i + max_items, n)});
  return slices;
}

}  // namespace dohle::kafka::client
