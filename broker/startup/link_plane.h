// Creates a node's parts of the link (see broker/link/README.md), and carries the broker's reports to the active
// controller. All methods must run on the first executor.
#pragma once

#include <string>

#include "broker/link/control/link_controller.h"
#include "broker/link/copy/copier.h"
#include "broker/link/offsets/offset_importer.h"
#include "broker/server/adapters/topic_metrics.h"
#include "broker/startup/private_link.h"

namespace dohle {

class LinkPlane : public metadata::MetadataPublisher {
 public:
  // The components that the plane uses. They must outlive it.
  struct Components {
    const server::LiveConfig& live_config;
    metadata::MetadataLog& metadata_log;
    controller::DecisionRunner& runner;
    server::ControllerChannel& channel;
    const replica::PartitionRegistry& partitions;
    coordinator::GroupCoordinator& groups;
    const coordinator::EndOffsetReader& end_offsets;
    server::PrivateServices& services;
    server::TopicMetricsTable& topic_metrics;
  };

  // `env` connects without any credentials, and `controller_env` connects to the controllers. Both must outlive this
  // object.
  LinkPlane(env::Env& env, env::Env& controller_env, Components components, std::string cluster_id);

  // Registers with the metadata log. Call it after LiveConfig and the ReplicaSet have registered.
  void Start();
  // Ends the copying. Call it before the logs are closed.
  env::Task<void> Stop();
  // Waits for the other tasks. Call it after Stop(), once the metadata log has stopped too.
  env::Task<void> Join();
  // Returns the link's part of the page of metrics.
  env::Task<std::string> Scrape() const;

  std::string_view name() const override { return "link"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  env::Task<void> ReportLoop(env::RunningTasks::Hold);
  env::Task<StatusOr<std::string>> Serve(server::PrivateCall call);

  env::Env& env_;
  const Components components_;
  const server::BrokerConfig& config_;
  link::SourceAccess access_;
  link::LinkController controller_;
  link::Copier copier_;
  link::OffsetImporter importer_;
  PrivateLink reports_;
  bool has_mirrors_ = false;
  bool reporting_ = false;  // True while ReportLoop() runs.
  env::StopSignal stop_;
  env::RunningTasks running_;
};

}  // namespace dohle
