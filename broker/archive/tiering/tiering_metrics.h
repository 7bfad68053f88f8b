// Collects the state of the tiered partitions, and writes it with the names of Apache Kafka's RemoteStorageMetrics.
// The class is thread-safe.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "broker/archive/catalog/catalog_client.h"
#include "broker/archive/reader/reader_options.h"
#include "broker/archive/tiering/planner.h"
#include "broker/archive/tiering/problem.h"
#include "lib/base/metrics.h"
#include "lib/base/mutex.h"
#include "lib/env/clock.h"

namespace dohle::archive {

// The state of one replica when it was last observed.
struct PartitionReport {
  TopicPartition name;
  std::string log_directory;
  bool leader = false;
  std::optional<TieredSizes> sizes;  // It is absent while the catalog is unknown.
  storage::RetentionHeadroom headroom;
  int64_t missing_records = 0;
  std::optional<TieringProblem> problem;
};

struct TieringCounts {
  int64_t copy_requests = 0;
  int64_t copy_bytes = 0;
  int64_t copy_errors = 0;
  int64_t delete_requests = 0;
  int64_t delete_errors = 0;
};

class TieringMetrics {
 public:
  // `options` must outlive this object.
  explicit TieringMetrics(const TieringOptions& options) : options_(options) {}

  // These methods replace or remove the report of a partition. The metrics of a topic are exported for as
  // long as at least one of its partitions has a report.
  void Set(const PartitionId& id, PartitionReport report);
  void Remove(const PartitionId& id);
  // See Tiering::SetRefillProblem().
  void SetRefillProblem(std::optional<TieringProblem> problem);
  // Adds `amount` to a counter of the topic and of the broker.
  void Count(const TopicId& topic, int64_t TieringCounts::* counter, int64_t amount = 1);

  // Returns true if any report has missing records.
  bool records_missing() const;
  // See Tiering::IncludeArchive().
  void IncludeArchive(replica::PartitionSummary& summary) const;
  void Write(const CatalogClient& catalog, const ReaderStats& reads, env::MonotonicTime now,
             metrics::Exposition& out);

 private:
  struct Topic {
    TieringCounts counts;
    std::map<PartitionIndex, std::shared_ptr<const PartitionReport>> reports;  // It is never empty.
  };

  const TieringOptions& options_;
  mutable Mutex mutex_;
  std::map<TopicId, Topic> topics_ ABSL_GUARDED_BY(mutex_);
  TieringCounts total_ ABSL_GUARDED_BY(mutex_);
  std::optional<TieringProblem> refill_problem_ ABSL_GUARDED_BY(mutex_);
  int64_t partitions_missing_records_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<env::MonotonicTime> health_unknown_since_ ABSL_GUARDED_BY(mutex_);
};

// Writes the average and the maximum of a quota's `waits` (KIP-956). `direction` is "copy" or "fetch".
void WriteThrottleTimes(std::string_view direction, metadata::RecentLatency waits, int64_t wall_time_ms,
                        metrics::Exposition& out);

}  // namespace dohle::archive
