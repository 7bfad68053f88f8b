// Adapters that give the transaction coordinator access to the partitions of __transaction_state, and notify it
// of leadership changes.
#pragma once

#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/server/adapters/coordinator_leadership.h"
#include "broker/server/adapters/internal_topic_log.h"
#include "broker/server/adapters/marker_channel.h"

namespace dohle::server {

// Implements the coordinator's PartitionLog on this broker's replicas of __transaction_state.
class TransactionPartitionLog : public InternalTopicLog {
 public:
  // All arguments must outlive this object.
  TransactionPartitionLog(const replica::PartitionRegistry& partitions, TopicMetricsTable& metrics,
                          env::Clock& clock, env::BlockingPool& pool);

  // Returns the last chunk only when the whole log is committed. A new leader's log can end with a decision that
  // other replicas lack. If the coordinator sent its markers and then failed, the next one could decide the same
  // transaction differently.
  env::Task<StatusOr<Chunk>> Read(PartitionIndex partition, Offset from, size_t max_bytes) override;

 private:
  const replica::PartitionRegistry& replicas_;
};

// Notifies the coordinator of leadership changes, and the marker channel of fenced brokers. This publisher must
// be added after the one that updates the replicas.
class TransactionPublisher : public metadata::MetadataPublisher {
 public:
  // `incarnation` is the incarnation id with which this process registers. The references must outlive this
  // object.
  TransactionPublisher(NodeId node_id, const Uuid& incarnation,
                       coordinator::TransactionCoordinator& transactions, MarkerChannel& markers);

  std::string_view name() const override { return "transactions"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  CoordinatorLeadership leadership_;
  coordinator::TransactionCoordinator& transactions_;
  MarkerChannel& markers_;
};

}  // namespace dohle::server
