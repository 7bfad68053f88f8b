// Builds server.properties and the related settings for the nodes of a Cluster. The functions are pure and
// may be called on any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "operator/api/cluster.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/live_config.h"
#include "operator/resources/member.h"

namespace dohle::resources {

// Returns the name by which Kafka knows the listener, such as "INTERNAL".
std::string KafkaListenerName(const api::Listener& listener);
// Returns the listener through which the brokers and the operator connect without internal TLS. That is the
// first plaintext listener of type Internal. If there is none, the result is the first internal listener.
const api::Listener& InterBrokerListener(const api::ClusterSpec& spec);

// The name of the controller listener.
inline constexpr std::string_view kControllerListenerName = "CONTROLLER";

// Return the default replication factor (3, or `brokers` if that is less) and the default
// min.insync.replicas (2 if that leaves room for one failure, otherwise 1) for a number of brokers.
int32_t DefaultReplicasFor(int32_t brokers);
int32_t DefaultMinInSyncReplicasFor(int32_t brokers);
// Returns DefaultReplicasFor(spec.brokers).
int32_t DefaultReplicas(const api::ClusterSpec& spec);
// Returns the replication factor of a Topic that omits `replicas`: default.replication.factor in spec.config,
// or otherwise DefaultReplicas(). The result never exceeds the number of brokers.
int32_t DefaultTopicReplicas(const api::ClusterSpec& spec);
// Returns the properties that the operator sets unless spec.config overrides them. They depend on the number
// of brokers.
ConfigValues DefaultConfig(const api::ClusterSpec& spec);

// Returns the content of server.properties, sorted by key. All brokers and dedicated controllers share this
// file. Values from spec.config override DefaultConfig(), and the properties that the operator owns override
// both. Brokers with racks let consumers fetch from the closest replica (KIP-392), unless spec.config sets
// replica.selector.class. The dynamic properties in spec.config (see live_config.h) are omitted.
//
// Addresses, node ids and paths are passed as arguments of the container instead (see pod.cc),
// where local mode can rewrite the paths. The roles of a node that is not both a broker
// and a controller are arguments too, so that they do not depend on the version of the file that it starts
// with.
std::string ServerProperties(const ClusterContext& subject);

// Returns dohle.initial.controllers for an initial voter, as
// "0@POD.NAMESPACE.svc:9093:DIRECTORY,...".
std::string InitialControllers(const ClusterContext& subject);
// Returns controller.quorum.bootstrap.servers. New nodes use it to find the quorum, whereas other nodes know
// the voters from their metadata log.
//
// The list contains addresses of the dedicated controllers if there are any, and addresses of the brokers for
// as long as they have the controller role. For each of these two groups, it names the first five members and the
// headless Service. It names no future member, because DNS caches would remember that its name is unknown. Local mode
// has no such caches and no Service, so it adds the five lowest IDs instead.
std::string QuorumBootstrap(const ClusterContext& subject);

// Returns the line "key=value" and a newline, escaped for java.util.Properties. UTF-8 is not escaped.
std::string PropertiesLine(std::string_view key, std::string_view value);

// Returns log.dirs. Each log directory is a subdirectory of its volume, because the root of a volume may
// contain lost+found, which is not a partition.
std::string LogDirs(const api::ClusterSpec& spec, Role role);

}  // namespace dohle::resources
