// Formats the metrics of a broker's replicas. This can take milliseconds, so it runs on an I/O thread.
#pragma once

#include <span>

#include "broker/metadata/image.h"
#include "broker/replica/partition/partition.h"
#include "lib/base/metrics.h"

namespace dohle::server {

// A copy of the state of one replica.
struct PartitionSample : replica::PartitionSummary {
  int32_t min_insync_replicas = 1;
  uint64_t bytes_in = 0;   // The bytes that producers have written on this broker.
  uint64_t bytes_out = 0;  // The bytes that consumers have read on this broker.
};

// Writes the series of each replica, and the broker's totals. `samples` must be sorted by topic. `now_ms` is the
// wall time, and `max_transaction_ms` is transaction.max.timeout.ms. The function performs no I/O.
void WritePartitionMetrics(std::span<const PartitionSample> samples, const metadata::MetadataImage& image,
                           int64_t now_ms, int64_t max_transaction_ms, metrics::Exposition& out);

// Writes only the series about the traffic and the keys of the partitions that this broker leads.
void WritePartitionTraffic(std::span<const PartitionSample> samples, metrics::Exposition& out);

}  // namespace dohle::server
