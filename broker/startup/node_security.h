// NodeSecurity owns the components that encrypt and authenticate a node's connections.
//
// The components that connect to other nodes know nothing about security. They receive an Env whose transport
// returns connections that are already encrypted and authenticated, as the listener's protocol demands.
#pragma once

#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/tls/node_tls.h"
#include "lib/env/env.h"

namespace dohle {

class NodeSecurity {
 public:
  // The arguments must outlive this object.
  NodeSecurity(env::Env& env, const server::LiveConfig& config)
      : tls_(env, config),
        inter_broker_env_(WithTransport(env, tls_.inter_broker_transport())),
        controller_env_(WithTransport(env, tls_.controller_transport())) {}

  server::NodeTls& tls() { return tls_; }

  // Returns the environment for connections to the inter-broker listener of other brokers.
  env::Env& inter_broker_env() { return inter_broker_env_; }
  // Returns the environment for connections to the listener of the controllers.
  env::Env& controller_env() { return controller_env_; }

 private:
  static env::Env WithTransport(const env::Env& env, env::Transport& transport) {
    return {env.clock,         env.random,    env.file_system,        transport,
            env.blocking_pool, env.executors, env.background_executor};
  }

  server::NodeTls tls_;
  env::Env inter_broker_env_;
  env::Env controller_env_;
};

}  // namespace dohle
