// Runs the background work of a controller node:
//  - It activates the controller when this node becomes the leader of the metadata quorum, and resigns when
//    the node loses the leadership.
//  - While the controller is active, it runs the controller's periodic tasks.
//  - While the controller is a standby, it registers the controller with the active one (KIP-919).
//  - It updates the metrics of partition leader elections. As in Apache Kafka, standby controllers do so too.
//
// This class is not thread-safe. It must be used on the environment's first executor, which also runs the
// metadata log.
#pragma once

#include <memory>
#include <string_view>

#include "broker/metadata/metadata_log.h"
#include "broker/metadata/publisher.h"
#include "lib/env/env.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"

namespace dohle::controller {
class Controller;
}

namespace dohle::server {

class ControllerChannel;
class FailureDetector;
struct ServerMetrics;

class ControllerLifecycle : public metadata::QuorumListener, public metadata::MetadataPublisher {
 public:
  // All arguments must outlive this object. The object must be notified of leader changes before `channel`,
  // so that the local controller is already active when the channel wakes its waiting callers.
  ControllerLifecycle(controller::Controller& controller, FailureDetector& failures,
                      ControllerChannel& channel, const metadata::MetadataCache& metadata,
                      const ServerMetrics& metrics, env::Env& env)
      : controller_(controller),
        failures_(failures),
        channel_(channel),
        metadata_(metadata),
        metrics_(metrics),
        env_(env) {}

  env::Task<void> OnLeaderChange(metadata::QuorumLeader leader) override;
  std::string_view name() const override { return "controller duties"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;
  // Resigns as active controller and stops the periodic tasks.
  void Stop();

  // Returns the result of the most recent attempt to activate the controller.
  const Status& activated() const { return activated_; }

 private:
  // The longest pause between two runs of the controller's periodic tasks. It is also the pause after a run
  // that has failed.
  static constexpr absl::Duration kMaxWait = absl::Seconds(1);

  // Runs the controller's periodic tasks until `resigned` fires.
  env::Task<void> RunPeriodicTasks(std::shared_ptr<env::StopSignal> resigned);
  // Registers this standby controller with the active one, and retries until the metadata shows the
  // registration.
  env::Task<void> RegisterWithActiveController();

  controller::Controller& controller_;
  FailureDetector& failures_;
  ControllerChannel& channel_;
  const metadata::MetadataCache& metadata_;
  const ServerMetrics& metrics_;
  env::Env& env_;
  Status activated_;
  NodeId former_leader_ = kNoNode;  // The most recent leader of the quorum other than this node.
  std::shared_ptr<env::StopSignal> resigned_ = std::make_shared<env::StopSignal>();
  bool registering_ = false;
  env::StopSignal stopped_;
};

}  // namespace dohle::server
