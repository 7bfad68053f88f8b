// Creates and owns the components of share groups other than their group coordinator: the share coordinator, the
// SharePersister, and the sessions and leaders that deliver records and write dead letters. On a node that is only a controller, it is idle.
//
// The object must be created and stopped on the first executor. The accessors may be called on any thread. It must be
// added as a metadata publisher after the one that updates the replicas.
#pragma once

#include "broker/server/adapters/committed_topic_log.h"
#include "broker/server/adapters/coordinator_leadership.h"
#include "broker/server/dead_letters/dead_letter_writer.h"
#include "broker/server/handlers/share_fetch.h"
#include "broker/server/node/controller_channel.h"
#include "broker/server/share_state/routing_share_persister.h"

namespace dohle {

class SharePlane : public metadata::MetadataPublisher {
 public:
  // The components that the coordinator and the persister use. They must outlive this object.
  struct Components {
    const server::LiveConfig& config;
    const metadata::MetadataCache& metadata;
    const replica::PartitionRegistry& partitions;
    server::TopicMetricsTable& topic_metrics;
    server::ControllerChannel& controller;
    server::RecordWorkers& workers;
  };

  // `env` must connect to the inter-broker listener, and must outlive this object. `incarnation_id` is the id with
  // which this process registers.
  SharePlane(env::Env& env, Components components, const Uuid& incarnation_id);

  coordinator::ShareCoordinator& coordinator() { return coordinator_; }
  share::SharePersister& persister() { return persister_; }

  // Adds the APIs of the share coordinator, ShareFetch and ShareAcknowledge.
  void AddApis(server::ApiTable& table);
  env::Task<std::string> Scrape();

  std::string_view name() const override { return "share states"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

  // Makes the persister and the writer of dead letters fail their calls, so that no request waits for another broker while the listeners stop.
  env::Task<void> StopPersister();
  // Stops the leaders and the coordinator, and waits for all tasks. Call it after StopPersister(), once the channel to the controller
  // and the logs are closed.
  env::Task<void> Stop();

 private:
  const Components components_;
  const server::LoadedConfig& config_;
  const server::LocalPartitions partitions_;
  server::CommittedTopicLog log_;
  server::CoordinatorLeadership leadership_;
  coordinator::ShareCoordinator coordinator_;
  server::ShareStateChannel channel_;
  server::RoutingSharePersister persister_;
  server::DeadLetterWriter dead_letters_;
  server::ShareLeaderContext leader_context_;
  server::ShareLeaders leaders_{leader_context_};
  const std::shared_ptr<server::ShareSessions> sessions_;
};

}  // namespace dohle
