// An InternalTopicLog for a coordinator that may act only on committed records.
#pragma once

#include "broker/server/adapters/internal_topic_log.h"

namespace dohle::server {

class CommittedTopicLog : public InternalTopicLog {
 public:
  // All arguments must outlive this object.
  CommittedTopicLog(const replica::PartitionRegistry& partitions, TopicMetricsTable& metrics,
                    env::Clock& clock, env::BlockingPool& pool, std::string_view topic)
      : InternalTopicLog(partitions, metrics, clock, pool, topic), replicas_(partitions), name_(topic) {}

  // Returns the last chunk only when the whole log is committed. A new leader's log can end with records that other
  // replicas lack. If a transaction coordinator sent the markers of such a decision and then failed, the next one
  // could decide differently. A share coordinator would report a state that can still be lost.
  env::Task<StatusOr<Chunk>> Read(PartitionIndex partition, Offset from, size_t max_bytes) override;

 private:
  const replica::PartitionRegistry& replicas_;
  const std::string_view name_;
};

}  // namespace dohle::server
