#include "operator/resources/broker_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "operator/api/security_fields.h"
#include "operator/resources/names.h"
#include "operator/resources/object_storage_config.h"
#include "operator/resources/options.h"
#include "operator/resources/quorum.h"
#include "operator/resources/security_config.h"

namespace dohle::resources {
namespace {

// The number of Pods in the bootstrap list. At least one of them almost always exists.
constexpr int32_t kBootstrapPods = 5;
constexpr int32_t kWantedReplicas = 3;  // Kafka's default for its internal topics.

std::string EscapedProperty(std::string_view text) {
  return absl::StrReplaceAll(std::string(text),
                             {{"\\", "\\\\"}, {"\n", "\\n"}, {"\r", "\\r"}, {"\t", "\\t"}, {"\f", "\\f"}});
}

}  // namespace

std::string KafkaListenerName(const api::Listener& listener) { return absl::AsciiStrToUpper(listener.name); }

const api::Listener& InterBrokerListener(const api::ClusterSpec& spec) {
  if (const api::Listener* plaintext = api::FirstPlaintextListener(spec)) return *plaintext;
  const auto internal = std::ranges::find(spec.listeners, api::ListenerType::kInternal, &api::Listener::type);
  return internal == spec.listeners.end() ? spec.listeners.front() : *internal;
}

std::string PropertiesLine(std::string_view key, std::string_view value) {
  const std::string escaped_key = absl::StrReplaceAll(
      EscapedProperty(key), {{" ", "\\ "}, {"=", "\\="}, {":", "\\:"}, {"#", "\\#"}, {"!", "\\!"}});
  // The parser would skip a leading space in a value as part of the separator.
  return fmt::format("{}={}{}\n", escaped_key, value.starts_with(' ') ? "\\" : "", EscapedProperty(value));
}

std::string LogDirs(const api::ClusterSpec& spec, Role role) {
  std::vector<std::string> directories;
  for (const api::StorageVolume& volume : VolumesOf(spec, role)) {
    directories.push_back(fmt::format("{}/{}/log", kDataMountPath, volume.name));
  }
  return fmt::format("{}", fmt::join(directories, ","));
}

std::string InitialControllers(const ClusterContext& subject) {
  std::vector<std::string> voters;
  for (const int32_t id : subject.quorum.initial_voters) {
    voters.push_back(fmt::format("{}@{}:{}:{}", id, NodeHost(subject.name(), subject.ns(), id),
                                 api::kControllerPort,
                                 InitialVoterDirectoryId(subject.quorum.cluster_id, id)));
  }
  return fmt::format("{}", fmt::join(voters, ","));
}

std::string QuorumBootstrap(const ClusterContext& subject) {
  const bool has_dns = subject.options.addressing == Addressing::kDns;
  std::vector<std::string> servers;
  const auto add = [&](Role role, const std::string& service, int32_t first) {
    std::set<int32_t> ids;
    for (const Member& member : MembersOf(subject, role)) {
      if (member.removal != Removal::kDone && std::ssize(ids) < kBootstrapPods) ids.insert(member.id);
    }
    // Local mode has no Service through which a node could find the nodes that are added later.
    for (int32_t id = first; !has_dns && id < first + kBootstrapPods; ++id) ids.insert(id);
    for (const int32_t id : ids)
      servers.push_back(
          fmt::format("{}:{}", NodeHost(subject.name(), subject.ns(), id), api::kControllerPort));
    if (has_dns) servers.push_back(fmt::format("{}.{}.svc:{}", service, subject.ns(), api::kControllerPort));
  };
  if (!MembersOf(subject, Role::kController).empty())
    add(Role::kController, ControllerServiceName(subject.name()), api::kFirstControllerId);
  if (!subject.quorum.dedicated) add(Role::kBroker, HeadlessServiceName(subject.name()), 0);
  return fmt::format("{}", fmt::join(servers, ","));
}

int32_t DefaultReplicasFor(int32_t brokers) { return std::min(brokers, kWantedReplicas); }
int32_t DefaultMinInSyncReplicasFor(int32_t brokers) { return brokers >= kWantedReplicas ? 2 : 1; }
int32_t DefaultReplicas(const api::ClusterSpec& spec) { return DefaultReplicasFor(spec.brokers); }

int32_t DefaultTopicReplicas(const api::ClusterSpec& spec) {
  for (const auto& [key, value] : spec.config) {
    int32_t replicas = 0;
    if (key == "default.replication.factor" && absl::SimpleAtoi(value, &replicas) && replicas > 0)
      return std::min(replicas, spec.brokers);
  }
  return DefaultReplicas(spec);
}

ConfigValues DefaultConfig(const api::ClusterSpec& spec) {
  const std::string replicas = fmt::format("{}", DefaultReplicas(spec));
  const std::string in_sync = fmt::format("{}", DefaultMinInSyncReplicasFor(spec.brokers));
  return {{"default.replication.factor", replicas},
          {"min.insync.replicas", in_sync},
          {"offsets.topic.replication.factor", replicas},
          {"share.coordinator.state.topic.replication.factor", replicas},
          {"share.coordinator.state.topic.min.isr", in_sync},
          {"transaction.state.log.replication.factor", replicas},
          {"transaction.state.log.min.isr", in_sync}};
}

std::string ServerProperties(const ClusterContext& subject) {
  const api::ClusterSpec& spec = subject.spec;
  ConfigValues properties = DefaultConfig(spec);
  properties.merge(ObjectStorageDefaults(spec));
  // It affects only consumers that set client.rack. A Pod does not record it, so it restarts no running broker.
  if (subject.has_racks())
    properties["replica.selector.class"] = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
  // Dynamic properties must not be in the file. Otherwise the file's value would take effect again when the
  // user removes the property.
  for (const auto& [key, value] : spec.config) {
    if (!IsDynamicConfigKey(key)) properties[key] = value;
  }

  std::vector<std::string> protocols;
  for (const api::Listener& listener : spec.listeners) {
    protocols.push_back(fmt::format("{}:{}", KafkaListenerName(listener), SecurityProtocolOf(listener)));
  }
  if (subject.has_inter_broker_port()) protocols.push_back(fmt::format("{}:SSL", kInterBrokerListenerName));
  properties["process.roles"] = "broker,controller";
  protocols.push_back(
      fmt::format("{}:{}", kControllerListenerName, subject.has_inter_broker_port() ? "SSL" : "PLAINTEXT"));
  properties["controller.listener.names"] = kControllerListenerName;
  properties["dohle.cluster.id"] = subject.quorum.cluster_id;
  properties["dohle.cluster.id.enforced"] = "true";
  properties["listener.security.protocol.map"] = fmt::format("{}", fmt::join(protocols, ","));
  properties["inter.broker.listener.name"] = subject.connects_with_tls()
                                                 ? std::string(kInterBrokerListenerName)
                                                 : KafkaListenerName(InterBrokerListener(spec));

  std::string text = "# Written by dohle-operator from the Cluster's spec: change it there.\n";
  for (const auto& [key, value] : properties) text += PropertiesLine(key, value);
  return text;
}

}  // namespace dohle::resources
