#include "broker/startup/group_plane.h"

#include "broker/coordinator/state/group.h"
#include "broker/startup/component_options.h"

namespace dohle {
namespace {

const server::BrokerConfig& StartupConfigOf(const GroupPlane::Components& components) {
  return components.live_config.startup_config().config;
}

std::function<void(coordinator::GroupType, absl::Duration)> RebalanceRecorder(
    const server::ServerMetrics& metrics) {
  return [classic = metrics.classic_rebalance_time_us, consumer = metrics.consumer_rebalance_time_us](
             coordinator::GroupType type, absl::Duration duration) {
    // The histograms exist only for these two protocols.
    if (type != coordinator::GroupType::kClassic && type != coordinator::GroupType::kConsumer) return;
    (type == coordinator::GroupType::kClassic ? classic : consumer)
        .Record(absl::ToInt64Microseconds(duration));
  };
}

}  // namespace

GroupPlane::GroupPlane(env::Env& env, Components components, const Uuid& incarnation_id)
    : log(components.partitions, components.topic_metrics, env.clock, env.blocking_pool,
          server::kConsumerOffsetsTopic),
      topics(components.cache, components.leaders),
      consumer_metadata(components.cache,
                        [live = &components.live_config] { return live->Current()->config.group_protocols; }),
      groups(ToGroupConfig(StartupConfigOf(components)),
             {env.clock, env.random, env.blocking_pool, log, topics, env.executors, &consumer_metadata,
              RebalanceRecorder(components.server_metrics), components.gate, components.share_persister,
              components.restore_barrier}),
      publisher(StartupConfigOf(components).node_id, incarnation_id, groups),
      marker_writer(server::LocalPartitions(StartupConfigOf(components).node_id, components.partitions,
                                            components.cache),
                    groups, components.report_loss, env,
                    absl::Milliseconds(StartupConfigOf(components).request_timeout_ms)) {}

}  // namespace dohle
