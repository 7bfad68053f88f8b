// Carries the losses that a broker has found to the active controller, which stores them in the metadata (see
// lib/kafka/loss.h). All methods must run on the first executor.
#pragma once

#include <string>
#include <vector>

#include "broker/controller/decision_runner.h"
#include "broker/replica/loss/loss_watcher.h"
#include "broker/startup/private_link.h"
#include "lib/env/running_tasks.h"

namespace dohle {

class LossPlane {
 public:
  // The components that the plane uses. They must outlive it.
  struct Components {
    const server::BrokerConfig& config;
    metadata::MetadataLog& metadata_log;
    controller::DecisionRunner& runner;
    replica::LossWatcher& watcher;
    server::PrivateServices& services;
  };

  // `env` connects to the controllers, and must outlive this object.
  LossPlane(env::Env& env, Components components);

  // Registers with the metadata log, and starts the tasks. Call it after the ReplicaSet has registered.
  void Start();
  // Stops the tasks after a brief attempt to report the remaining losses. Afterwards, they use neither
  // the partitions nor the log directories.
  env::Task<void> Stop();
  // Waits for the tasks that use the metadata log. Call it after Stop(), once that log has stopped too.
  env::Task<void> Join() { return running_.WaitUntilIdle(); }

 private:
  env::Task<void> ReportLoop(env::RunningTasks::Hold);
  env::Task<void> Report(std::vector<kafka::Loss> losses);
  env::Task<StatusOr<std::string>> Serve(server::PrivateCall call);

  env::Env& env_;
  const Components components_;
  PrivateLink link_;
  env::RunningTasks checking_;  // It counts a call of LossWatcher::Check().
  env::RunningTasks running_;
  bool reporting_ = false;
  bool stopping_ = false;
};

}  // namespace dohle
