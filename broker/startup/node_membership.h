// Makes a node a member of its cluster. Every node pings the voters, and a broker also catches up with the metadata,
// registers with the active controller, and sends heartbeats.
//
// The methods must run on the first executor.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/node/ping_sender.h"
#include "broker/server/node/registration.h"
#include "broker/startup/control_plane.h"
#include "broker/startup/data_plane.h"

namespace dohle {

class NodeMembership {
 public:
  // The components that the object uses. They must outlive it.
  struct Components {
    const server::LiveConfig& live_config;
    metadata::MetadataLog& metadata_log;
    storage::LogRegistry& logs;
    ControlPlane& control;
    DataPlane& data;
    server::ProgressMonitor& progress;
  };

  // `env` must outlive this object.
  NodeMembership(env::Env& env, Components components, std::string cluster_id)
      : env_(env),
        parts_(components),
        config_(components.live_config.startup_config().config),
        cluster_id_(std::move(cluster_id)) {}

  // Starts the pings on `executor`, unless they are disabled. `controller_env` connects to the controllers.
  void StartPings(env::Env& controller_env, env::Executor& executor);
  env::Task<void> StopPings();
  // Returns when this node has the metadata of the quorum's leader.
  env::Task<Status> WaitForMetadata();
  // Registers this broker with its advertised `endpoints`, and then starts the heartbeats.
  env::Task<Status> Register(std::vector<metadata::ListenerEndpoint> endpoints, const Uuid& incarnation_id);

  // Returns null until Register() has been called.
  server::Registration* registration() const { return registration_.get(); }
  // Returns whether another active broker exists that could take over this broker's leaderships.
  bool HasOtherBrokers() const;

 private:
  env::Env& env_;
  const Components parts_;
  const server::BrokerConfig& config_;  // The configuration at startup.
  const std::string cluster_id_;
  std::unique_ptr<server::PingSender> ping_sender_;
  std::unique_ptr<server::Registration> registration_;
};

}  // namespace dohle
