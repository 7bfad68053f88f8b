#include "broker/startup/control_plane.h"

#include <utility>

#include "broker/startup/component_options.h"

namespace dohle {

ControlPlane::ControlPlane(controller::ControllerConfig options, const server::LiveConfig& live_config,
                           metadata::MetadataLog& log, const server::ServerMetrics& metrics, env::Env& env,
                           env::Env& controller_env)
    : config(live_config.startup_config().config),
      validator(live_config),
      controller(std::move(options), log, validator, env),
      channel(ToChannelOptions(config), config.controller_role ? &controller : nullptr, controller_env),
      awaited_heartbeats(config.node_id, channel),
      failures(config.node_id, config.listeners.inter_broker_listener, controller, log.cache(), env),
      lifecycle(controller, failures, channel, log.cache(), metrics, env),
      pings(controller, log, env),
      isr_updates(config.node_id, broker_epoch, channel, env),
      producer_ids(config.node_id, broker_epoch, channel),
      streams_topics(channel, env.clock) {}

}  // namespace dohle
