// Finds the per-topic metrics of a partition. The first request attaches them to the partition, so that later
// requests need only one pointer load. All partitions of a topic share one TopicMetrics object, which is
// destroyed with the last of them.
//
// This class is thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string_view>

#include "broker/replica/partition/partition.h"
#include "broker/server/metrics/server_metrics.h"
#include "lib/base/mutex.h"
#include "lib/base/string_map.h"

namespace dohle::server {

// The bytes that clients have written to one partition and read from it on this broker. The operator balances
// brokers by these counters.
struct PartitionTraffic {
  std::atomic<uint64_t> bytes_in{0}, bytes_out{0};
};

class TopicMetricsTable {
 public:
  // `server` must outlive this object and the partitions.
  explicit TopicMetricsTable(const ServerMetrics& server) : server_(server) {}

  // Returns the metrics of the partition's topic. They live at least as long as the partition.
  const TopicMetrics& Of(replica::Partition& partition) {
    const replica::Attachment* attached = partition.attachment();
    if (attached != nullptr) [[likely]]
      return *static_cast<const MetricsAttachment*>(attached)->metrics;
    return Attach(partition);
  }

  // Returns the partition's own counters, or null until Of() has been called for it. They live as long as the
  // partition.
  static PartitionTraffic* TrafficOf(const replica::Partition& partition) {
    const replica::Attachment* attached = partition.attachment();
    return attached == nullptr ? nullptr : &static_cast<const MetricsAttachment*>(attached)->traffic;
  }

  // Counts records that a producer or the link has written to `partition`, which this broker leads.
  void CountWrite(replica::Partition& partition, uint64_t bytes, uint64_t records) {
    const TopicMetrics& topic = Of(partition);
    topic.BytesIn(bytes);
    topic.MessagesIn(records);
    TrafficOf(partition)->bytes_in.fetch_add(bytes, std::memory_order_relaxed);
  }

 private:
  struct MetricsAttachment : replica::Attachment {
    std::shared_ptr<const TopicMetrics> metrics;
    mutable PartitionTraffic traffic;
  };
  const TopicMetrics& Attach(replica::Partition& partition);
  std::shared_ptr<const TopicMetrics> OfTopic(std::string_view topic);

  const ServerMetrics& server_;
  Mutex mutex_;  // The mutex is only taken for the first request to each partition.
  StringMap<std::weak_ptr<const TopicMetrics>> topics_ ABSL_GUARDED_BY(mutex_);
  size_t prune_at_ ABSL_GUARDED_BY(mutex_) = 64;
};

}  // namespace dohle::server
