// Creates a node's controller, and the components through which the node talks to the active controller.
#pragma once

#include "broker/controller/controller.h"
#include "broker/metadata/metadata_log.h"
#include "broker/server/dynamic_config/config_validator.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/metrics/server_metrics.h"
#include "broker/server/node/alter_partition_sender.h"
#include "broker/server/node/auto_topic_creation.h"
#include "broker/server/node/awaited_heartbeats.h"
#include "broker/server/node/controller_channel.h"
#include "broker/server/node/controller_lifecycle.h"
#include "broker/server/node/failure_detector.h"
#include "broker/server/node/own_broker_epoch.h"
#include "broker/server/node/ping_monitor.h"
#include "broker/server/node/producer_id_allocator.h"

namespace dohle {

// The members refer to each other, so the struct must not be moved. It must be created on the first executor.
struct ControlPlane {
  // All reference arguments must outlive this object. `controller_env` connects to the controllers.
  ControlPlane(controller::ControllerConfig options, const server::LiveConfig& live_config,
               metadata::MetadataLog& log, const server::ServerMetrics& metrics, env::Env& env,
               env::Env& controller_env);

  const server::BrokerConfig& config;  // The configuration at startup.
  server::ServerConfigValidator validator;
  // Every node has a controller object. On a node that is only a broker, it never becomes active.
  controller::Controller controller;
  server::ControllerChannel channel;
  // Triggers an immediate heartbeat of this broker when the active controller is waiting for this broker's
  // metadata offset, either to unfence this broker or to let another broker shut down.
  server::AwaitedHeartbeats awaited_heartbeats;
  // While this node is the active controller, this member detects brokers whose process has died, and fences
  // them before their sessions time out.
  server::FailureDetector failures;
  // Activates `controller` when this node becomes the leader of the metadata quorum, runs its periodic tasks,
  // and makes it resign when the node loses the leadership.
  server::ControllerLifecycle lifecycle;
  // Detects nodes that are frozen or cut off, before their sessions time out.
  server::PingMonitor pings;
  server::OwnBrokerEpoch broker_epoch;
  server::AlterPartitionSender isr_updates;
  server::ProducerIdAllocator producer_ids;
  server::StreamsTopicCreator streams_topics;
};

}  // namespace dohle
