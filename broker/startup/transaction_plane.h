// Creates and owns the transaction coordinator of a broker, and connects it to the replicas of
// __transaction_state, the metadata and the other brokers. On a node that is only a controller, it is idle.
//
// The object must be created on the first executor. The accessors may be called on any thread.
#pragma once

#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/server/adapters/committed_topic_log.h"
#include "broker/server/adapters/group_partitions.h"
#include "broker/server/adapters/marker_channel.h"
#include "broker/server/adapters/transaction_partitions.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/node/producer_id_allocator.h"
#include "broker/server/participant/marker_writer.h"

namespace dohle {

class TransactionPlane {
 public:
  // The components that the coordinator uses. They must outlive this object.
  struct Components {
    const server::BrokerConfig& config;
    const metadata::MetadataCache& metadata;
    const replica::PartitionRegistry& partitions;
    server::TopicMetricsTable& topic_metrics;
    server::ProducerIdAllocator& producer_ids;
    const server::MarkerWriter& marker_writer;
    std::shared_ptr<const coordinator::CommitGate> gate;
  };

  // `env` must connect to the inter-broker listener, and must outlive this object. `incarnation_id` is the id
  // with which this process registers.
  TransactionPlane(env::Env& env, Components components, const Uuid& incarnation_id);

  coordinator::TransactionCoordinator& coordinator() { return coordinator_; }
  // Returns the publisher, which must be added after the one that updates the replicas.
  metadata::MetadataPublisher& publisher() { return publisher_; }

  // Stops the coordinator and waits for its tasks. The listeners, the channel to the controller and the logs
  // must be closed first, because the tasks may be waiting for them.
  env::Task<void> Stop();

 private:
  server::CommittedTopicLog log_;
  server::ImageTopicLookup topics_;
  server::MarkerChannel markers_;
  coordinator::TransactionCoordinator coordinator_;
  server::TransactionPublisher publisher_;
};

}  // namespace dohle
