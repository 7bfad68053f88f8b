#include "operator/reconcile/decide/balancing/disks.h"

#include <algorithm>
#include <cstdlib>
#include <vector>

namespace dohle::reconcile {
namespace {

// Two brokers' reports of the same disk may differ by this fraction of its size, because they are queried at
// different times while clients write.
constexpr double kSameDiskTolerance = 0.01;

}  // namespace

bool ShareDisk(const Topology& topology) {
  std::vector<const BrokerInfo*> reporting;
  int64_t held = 0;
  for (const BrokerInfo& broker : topology.brokers) {
    if (broker.disk_bytes <= 0 || broker.disk_free_bytes < 0) continue;
    reporting.push_back(&broker);
    held += broker.bytes;
  }
  if (reporting.size() < 2) return false;
  const BrokerInfo& first = *reporting.front();
  const auto slack = static_cast<int64_t>(kSameDiskTolerance * static_cast<double>(first.disk_bytes));
  return std::all_of(reporting.begin(), reporting.end(), [&](const BrokerInfo* broker) {
    const int64_t others = broker->disk_bytes - broker->disk_free_bytes - broker->bytes;
    return broker->disk_bytes == first.disk_bytes &&
           std::abs(broker->disk_free_bytes - first.disk_free_bytes) <= slack &&
           others + slack >= held - broker->bytes;
  });
}

}  // namespace dohle::reconcile
