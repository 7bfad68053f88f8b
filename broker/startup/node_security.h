// NodeSecurity owns the components that encrypt and authenticate a node's connections.
//
// The components that connect to other nodes know nothing about security. They receive an Env whose transport
// returns connections that are already encrypted and authenticated, as the listener's protocol demands.
#pragma once

#include "broker/server/dynamic_config/live_config.h"
#include "lib/env/env.h"

namespace dohle {

class NodeSecurity {
 public:
  // The arguments must outlive this object.
  NodeSecurity(env::Env& env, const server::LiveConfig& /*config*/)
      : inter_broker_env_(env), controller_env_(env) {}

  // Returns the environment for connections to the inter-broker listener of other brokers.
  env::Env& inter_broker_env() { return inter_broker_env_; }
  // Returns the environment for connections to the listener of the controllers.
  env::Env& controller_env() { return controller_env_; }

 private:
  env::Env inter_broker_env_;
  env::Env controller_env_;
};

}  // namespace dohle
