// Gives a coordinator access to the partitions of the internal topic in which it stores its state.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/runtime/partition_log.h"

namespace dohle::replica {
class PartitionRegistry;
}

namespace dohle::server {

class TopicMetricsTable;

// Implements the coordinator's PartitionLog on this broker's replicas of an internal topic. Append() writes
// with acks=all and returns when the batch is committed. That wait has no timeout. Append() reports a failed
// or full disk as kFailedPrecondition, so that the coordinator treats it as lost leadership.
class InternalTopicLog : public coordinator::PartitionLog {
 public:
  // All arguments must outlive this object.
  InternalTopicLog(const replica::PartitionRegistry& partitions, TopicMetricsTable& metrics,
                   env::Clock& clock, env::BlockingPool& pool, std::string_view topic)
      : topic_(topic), partitions_(partitions), metrics_(metrics), clock_(clock), pool_(pool) {}

  env::Task<StatusOr<Offset>> Append(PartitionIndex partition, std::string batch) override {
    return AppendAt(partition, kNoOffset, std::move(batch));
  }
  env::Task<StatusOr<Offset>> AppendAt(PartitionIndex partition, Offset log_end, std::string batch) override;
  env::Task<StatusOr<std::vector<TransactionalResult>>> AppendTransactional(
      PartitionIndex partition, std::vector<TransactionalBatch> batches) override;
  size_t MaxBatchBytes(PartitionIndex partition) const override;
  env::Task<StatusOr<Chunk>> Read(PartitionIndex partition, Offset from, size_t max_bytes) override;

 private:
  Status NotLeader() const;

  const std::string_view topic_;
  const replica::PartitionRegistry& partitions_;
  TopicMetricsTable& metrics_;
  env::Clock& clock_;
  env::BlockingPool& pool_;
};

}  // namespace dohle::server
