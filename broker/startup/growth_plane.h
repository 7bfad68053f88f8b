// Does a broker's part when a topic grows. It makes the topic's clients refresh their metadata, notifies the groups,
// and carries the reports of a growth that keeps the order of keys to the active controller (see
// broker/controller/key_growth.h). All methods must run on the first executor.
#pragma once

#include <set>
#include <string>

#include "broker/controller/controller.h"
#include "broker/coordinator/group_coordinator.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/server/fetch/grown_topic_readers.h"
#include "broker/startup/listeners.h"
#include "broker/startup/private_link.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"

namespace dohle {

class GrowthPlane : public metadata::MetadataPublisher {
 public:
  // The components that the plane uses. They must outlive it.
  struct Components {
    const server::BrokerConfig& config;
    metadata::MetadataLog& metadata_log;
    controller::Controller& controller;
    const replica::PartitionRegistry& partitions;
    coordinator::GroupCoordinator& groups;
    server::GrownTopicReaders& readers;
    const Listeners& listeners;
    server::PrivateServices& services;
  };

  // `env` connects to the controllers, and must outlive this object.
  GrowthPlane(env::Env& env, Components components);

  // Registers with the metadata log. Call it after the ReplicaSet has registered.
  void Start();
  void Stop();
  // Waits for the tasks. Call it after Stop(), once the metadata log has stopped too.
  env::Task<void> Join() { return running_.WaitUntilIdle(); }

  std::string_view name() const override { return "growths"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  env::Task<void> RefreshClients(TopicId topic, bool keeps_key_order) const;
  env::Task<void> ReportLoop(env::RunningTasks::Hold);
  // Examines the topics in `unsettled_`, and leaves only those that need another report.
  env::Task<controller::KeyReport> CollectReport();
  env::Task<StatusOr<std::string>> Serve(server::PrivateCall call);

  env::Env& env_;
  const Components components_;
  PrivateLink link_;
  metadata::ImagePtr image_;     // The partitions have applied this image.
  std::set<TopicId> unsettled_;  // The topics that are growing, or whose barriers may exceed their logs.
  bool reporting_ = false;       // True while ReportLoop() runs.
  env::StopSignal stop_;
  env::RunningTasks running_;
};

}  // namespace dohle
