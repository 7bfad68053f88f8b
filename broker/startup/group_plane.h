// Creates and owns the group coordinator of a broker, and the objects that connect it to the replicas of
// __consumer_offsets and to the metadata. On a node that is only a controller, they are idle.
#pragma once

#include "broker/coordinator/group_coordinator.h"
#include "broker/server/adapters/consumer_group_metadata.h"
#include "broker/server/adapters/group_partitions.h"
#include "broker/server/adapters/internal_topic_log.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/participant/marker_writer.h"
#include "lib/env/env.h"

namespace dohle {

struct GroupPlane {
  // These components must outlive the plane.
  struct Components {
    const server::LiveConfig& live_config;
    const metadata::MetadataCache& cache;
    const replica::PartitionRegistry& partitions;
    kafka::LossSink report_loss;
    server::TopicMetricsTable& topic_metrics;
    const server::ServerMetrics& server_metrics;
    std::shared_ptr<const coordinator::CommitGate> gate;
    share::SharePersister* share_persister = nullptr;
    coordinator::RestoreBarrier restore_barrier = nullptr;
    server::LeaderLookups leaders = {};
  };

  // `incarnation_id` is the id with which this process registers. `env` must outlive this object.
  GroupPlane(env::Env& env, Components components, const Uuid& incarnation_id);

  server::InternalTopicLog log;
  server::ImageTopicLookup topics;
  server::ImageConsumerMetadata consumer_metadata;  // It must be added after the live configuration.
  coordinator::GroupCoordinator groups;
  server::GroupPublisher publisher;    // It must be added after the publisher that updates the replicas.
  server::MarkerWriter marker_writer;  // The markers for __consumer_offsets pass through `groups`.
};

}  // namespace dohle
