// Counts the deliveries to share groups for each group and topic. The counters outlive the leaders of the share
// partitions, so that they do not fall when a group has no members for a while. The classes are thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "broker/metadata/image.h"
#include "broker/share/delivery/share_partition.h"
#include "lib/base/client_budget.h"
#include "lib/base/metrics.h"
#include "lib/base/mutex.h"

namespace dohle::server {

struct DeliverySeries {
  void Add(const share::DeliveryCounts& counts);

  std::array<std::atomic<int64_t>, 11> counters{};  // One for each field of DeliveryCounts.
  std::atomic<int64_t> in_flight_records = 0;
};

class ShareMetrics {
 public:
  // Further pairs of group and topic share one series, whose labels are empty. One client may create 7/8 of them.
  static constexpr size_t kMaxSeries = 1000;

  // Returns the series of a group in a topic. A series that no caller holds can be removed to make room.
  std::shared_ptr<DeliverySeries> SeriesOf(const std::string& group, const std::string& topic,
                                           const std::string& client);
  // Writes all series, and removes the unused ones whose topic is missing from `image`.
  void Write(const metadata::MetadataImage& image, metrics::Exposition& out);

 private:
  using Key = std::pair<std::string, std::string>;
  struct Entry {
    const std::shared_ptr<DeliverySeries> series = std::make_shared<DeliverySeries>();
    ClientCharge place;
  };

  Mutex mutex_;
  ClientBudget places_{kMaxSeries, kMaxSeries / 8 * 7};
  std::map<Key, Entry> series_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace dohle::server
