// NodeSecurity owns the components that encrypt and authenticate a node's connections.
//
// The components that connect to other nodes know nothing about security. They receive an Env whose transport
// returns connections that are already encrypted and authenticated, as the listener's protocol demands.
#pragma once

#include <optional>

#include "broker/server/authentication/node_authentication.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/tls/node_tls.h"
#include "lib/env/env.h"

namespace dohle {

class NodeSecurity {
 public:
  // The arguments must outlive this object.
  NodeSecurity(env::Env& env, const server::LiveConfig& config)
      : env_(env), tls_(env, config), authentication_(env, config.startup_config()) {}

  // Loads the settings and starts the components. Returns kInvalidArgument if a setting is invalid. Both
  // functions must run on the first executor. Stop() may be called even if Start() has not succeeded.
  env::Task<Status> Start(metrics::Registry& registry);
  env::Task<void> Stop();

  server::NodeTls& tls() { return tls_; }
  server::NodeAuthentication& authentication() { return authentication_; }

  // Returns the environment for connections to the inter-broker listener of other brokers. This function and
  // the next one require that Start() has succeeded.
  env::Env& inter_broker_env() { return *inter_broker_env_; }
  // Returns the environment for connections to the listener of the controllers.
  env::Env& controller_env() { return *controller_env_; }

 private:
  env::Env& env_;
  server::NodeTls tls_;
  server::NodeAuthentication authentication_;
  std::optional<env::Env> inter_broker_env_;
  std::optional<env::Env> controller_env_;
};

}  // namespace dohle
