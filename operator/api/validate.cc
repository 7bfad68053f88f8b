#include "operator/api/validate.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "lib/base/text_list.h"
#include "lib/env/time_zone.h"
#include "lib/kafka/reserved_topics.h"
#include "operator/api/link_fields.h"
#include "operator/api/object_storage_fields.h"
#include "operator/api/owned_config.h"
#include "operator/api/quantity.h"
#include "operator/api/security_fields.h"
#include "operator/api/string_formats.h"

namespace dohle::api {
namespace {

constexpr size_t kMaxClusterNameBytes = 40;
constexpr size_t kMaxLabelValueBytes = 63;
constexpr size_t kMaxTopicNameBytes = 249;

// Returns the first unknown placeholder or unmatched brace in `text`, or an empty string if there is none.
std::string_view UnknownPlaceholder(std::string_view text) {
  while (true) {
    const size_t open = text.find_first_of("{}");
    if (open == std::string_view::npos) return {};
    const size_t close = text.find('}', open);
    const std::string_view found =
        text.substr(open, close == std::string_view::npos ? std::string_view::npos : close - open + 1);
    if (std::ranges::find(kAdvertisedPlaceholders, found) == kAdvertisedPlaceholders.end()) return found;
    text = text.substr(close + 1);
  }
}

bool IsHostCharacter(char c) {
  return absl::ascii_isalnum(c) || std::string_view(".-_:{}[]").find(c) != std::string_view::npos;
}

bool IsPort(std::string_view text) {
  int port = 0;
  return absl::SimpleAtoi(std::string(text), &port) && port >= 1 && port <= 65535;
}

void ValidatePorts(const std::string& path, const std::string& servers, std::vector<FieldError>& errors) {
  for (const std::string_view address : NonEmptyParts(servers)) {
    if (!IsPort(address.substr(address.rfind(':') + 1)))
      AddError(errors, path, "has a port that is not between 1 and 65535");
  }
}

void ValidateLabels(const std::string& path, const StringPairs& labels, std::vector<FieldError>& errors) {
  for (const auto& [key, value] : labels) {
    if (key.starts_with("dohle.dev/") || key.starts_with("app.kubernetes.io/")) {
      AddError(errors, path,
               "must not contain {}, because its prefix is reserved for the operator. Choose another prefix",
               key);
    }
  }
}

void ValidateListener(const std::string& path, const Listener& listener, std::vector<FieldError>& errors) {
  if (listener.name == "controller" || listener.name == "metrics") {
    AddError(errors, path + ".name",
             "must not be controller or metrics, because these names are reserved. Choose another name");
  }
  if (listener.name == "broker" && listener.type != ListenerType::kInternal) {
    AddError(
        errors, path + ".name",
        "must not be broker for an external listener, because its Services would have the same names as the "
        "brokers' own Services. Choose another name");
  }
  if (listener.port == kMetricsPort || listener.port == kControllerPort) {
    AddError(errors, path + ".port",
             "must not be {} or {}, which are reserved for metrics and the controller. Choose another port",
             kMetricsPort, kControllerPort);
  }
  if (listener.node_port && listener.type != ListenerType::kNodePort) {
    AddError(errors, path + ".nodePort",
             "applies only to listeners of type NodePort. Remove it, or set type to NodePort");
  }
  if (const auto& host = listener.advertised_host) {
    if (const std::string_view unknown = UnknownPlaceholder(*host); !unknown.empty()) {
      AddError(errors, path + ".advertisedHost", "contains the unknown placeholder {}. Use one of {}",
               unknown, fmt::join(kAdvertisedPlaceholders, ", "));
    } else if (!std::all_of(host->begin(), host->end(), IsHostCharacter)) {
      AddError(errors, path + ".advertisedHost", "must be a host name or an address");
    }
  }
  if (const auto& port = listener.advertised_port) {
    if (port->find('{') == std::string::npos && !IsPort(*port)) {
      AddError(errors, path + ".advertisedPort", "must be a port from 1 to 65535");
    }
    if (port->find("{nodePort}") != std::string::npos &&
        (listener.type == ListenerType::kInternal || listener.type == ListenerType::kGateway)) {
      AddError(errors, path + ".advertisedPort",
               "contains {{nodePort}}, but a listener of type {} has no node port", Name(listener.type));
    }
  }
  CheckExternalAccess(path, listener, errors);
  ValidateLabels(path + ".bootstrapService.labels", listener.external.bootstrap_service.labels, errors);
  ValidateLabels(path + ".brokerServices.labels", listener.external.broker_services.labels, errors);
}

void ValidateListeners(const std::vector<Listener>& listeners, std::vector<FieldError>& errors) {
  for (size_t i = 0; i < listeners.size(); ++i) {
    const std::string path = fmt::format("spec.listeners[{}]", i);
    ValidateListener(path, listeners[i], errors);
    for (size_t j = 0; j < i; ++j) {
      if (listeners[j].port == listeners[i].port) {
        AddError(errors, path + ".port", "is already used by another listener, but must be unique");
      }
    }
  }
  if (std::none_of(listeners.begin(), listeners.end(),
                   [](const Listener& listener) { return listener.type == ListenerType::kInternal; })) {
    AddError(errors, "spec.listeners",
             "must include a listener of type Internal, because every Cluster needs one");
  }
}

void ValidateAutoscaling(const ClusterAutoscaling& autoscaling, std::vector<FieldError>& errors) {
  if (autoscaling.min_brokers > autoscaling.max_brokers) {
    AddError(errors, "spec.autoscaling.minBrokers", "must be at most maxBrokers, which is {}",
             autoscaling.max_brokers);
  }
}

void ValidateAutoscaling(const TopicSpec& spec, std::vector<FieldError>& errors) {
  const TopicAutoscaling& autoscaling = *spec.autoscaling;
  if (autoscaling.max_partitions < spec.MinPartitions()) {
    AddError(errors, "spec.autoscaling.maxPartitions", "must be at least spec.partitions, which is {}",
             spec.MinPartitions());
  }
}

void ValidateControllers(const Controllers& controllers, std::vector<FieldError>& errors) {
  if (controllers.replicas.value_or(1) % 2 == 1) return;
  AddError(
      errors, "spec.controllers.replicas",
      "must be odd, because an additional voter that makes the number even tolerates no additional failure");
}

// A zone becomes the value of a label selector and of broker.rack.
void ValidateZones(const ClusterSpec& spec, std::vector<FieldError>& errors) {
  if (!spec.zones.empty() && !spec.rack_topology_key) {
    AddError(errors, "spec.rack.zones",
             "lists values of a node label. Set spec.rack.topologyKey to that label, such as "
             "topology.kubernetes.io/zone");
  }
  const auto selects_zone = [&](const PodTemplate& pod_template) {
    return std::ranges::any_of(pod_template.node_selector,
                               [&](const auto& pair) { return pair.first == spec.rack_topology_key; });
  };
  const auto& controllers = spec.controllers.pod_template;
  if (!spec.zones.empty() &&
      (selects_zone(spec.pod_template) || (controllers && selects_zone(*controllers)))) {
    AddError(errors, "spec.rack.zones",
             "conflicts with a nodeSelector for the same label. Remove that selector, or set zones to []");
  }
  for (size_t i = 0; i < spec.zones.size(); ++i) {
    const std::string& zone = spec.zones[i];
    const std::string path = fmt::format("spec.rack.zones[{}]", i);
    if (zone.size() > kMaxLabelValueBytes || !kLabelValueFormat.matches(zone)) {
      AddError(errors, path, "{}", kLabelValueFormat.message);
    } else if (std::ranges::find(spec.zones, zone) != spec.zones.begin() + static_cast<ptrdiff_t>(i)) {
      AddError(errors, path, "repeats the zone {}. List each zone once", zone);
    }
  }
}

void ValidateStorage(const Storage& storage, std::vector<FieldError>& errors) {
  for (size_t i = 0; i < storage.volumes.size(); ++i) {
    const StorageVolume& volume = storage.volumes[i];
    const std::optional<AutoGrow>& grow = volume.auto_grow ? volume.auto_grow : storage.auto_grow;
    if (!grow) continue;
    const auto size = ParseQuantity(volume.size);
    const auto max_bytes = ParseQuantity(grow->max_size);
    if (!size || !max_bytes || *size <= *max_bytes) continue;
    AddError(errors,
             volume.auto_grow ? fmt::format("spec.storage.volumes[{}].autoGrow.maxSize", i)
                              : std::string("spec.storage.autoGrow.maxSize"),
             "is {}, which is less than the size of volume {} ({}). Raise maxSize", grow->max_size,
             volume.name, volume.size);
  }
}

void ValidatePodTemplates(const ClusterSpec& spec, std::vector<FieldError>& errors) {
  std::vector<std::pair<std::string, int32_t>> ports = {{"controller", kControllerPort},
                                                        {"metrics", kMetricsPort}};
  const auto validate = [&](const std::string& path, const PodTemplate& pod_template) {
    CheckPodTemplate(path, pod_template, ports, errors);
    ValidateLabels(path + ".metadata.labels", pod_template.metadata.labels, errors);
  };
  if (spec.controllers.pod_template) validate("spec.controllers.podTemplate", *spec.controllers.pod_template);
  for (const Listener& listener : spec.listeners) ports.emplace_back(listener.name, listener.port);
  validate("spec.podTemplate", spec.pod_template);
}

}  // namespace

void Validate(std::string_view name, const ClusterSpec& spec, std::vector<FieldError>& errors) {
  if (!name.empty() && (name.size() > kMaxClusterNameBytes || !kNameFormat.matches(name))) {
    AddError(errors, "metadata.name",
             "must be at most {} lower case letters, digits and dashes and begin with a "
             "letter, because Services are named after it. Choose another name",
             kMaxClusterNameBytes);
  }
  ValidateControllers(spec.controllers, errors);
  ValidateListeners(spec.listeners, errors);
  CheckSecurity(spec, errors);
  for (const auto& [key, value] : spec.config) {
    if (const OwnedConfig* owned = FindOwnedBrokerConfig(key)) {
      AddError(errors, fmt::format("spec.config[\"{}\"]", key), "must not be set. {}", owned->advice);
    }
  }
  if (spec.autoscaling) ValidateAutoscaling(*spec.autoscaling, errors);
  ValidateZones(spec, errors);
  ValidateStorage(spec.storage, errors);
  CheckObjectStorage(spec, errors);
  if (spec.link) {
    ValidatePorts("spec.link.bootstrapServers", spec.link->bootstrap_servers, errors);
    CheckLink(*spec.link, errors);
  }
  if (spec.maintenance && !env::FindTimeZone(spec.maintenance->time_zone)) {
    AddError(errors, "spec.maintenance.timeZone",
             "is \"{}\", which is not in the operator's time zone database. Use a name such as "
             "Europe/Berlin, America/New_York or UTC",
             spec.maintenance->time_zone);
  }
  ValidatePodTemplates(spec, errors);
  ValidateLabels("spec.serviceMetadata.labels", spec.service_metadata.labels, errors);
}

void Validate(std::string_view name, const TopicSpec& spec, std::vector<FieldError>& errors) {
  const bool misspelt = std::any_of(errors.begin(), errors.end(), [](const FieldError& error) {
    return error.path == "spec.cluster" || error.path == "spec.bootstrapServers";
  });
  if (!misspelt && spec.cluster.has_value() == spec.bootstrap_servers.has_value()) {
    AddError(errors, "spec",
             "must have either cluster, the name of a Cluster in this namespace, or bootstrapServers, the "
             "addresses of any Kafka cluster");
  }
  ValidatePorts("spec.bootstrapServers", spec.bootstrap_servers.value_or(""), errors);
  if (spec.cluster && (spec.tls || spec.authentication)) {
    AddError(errors, spec.tls ? "spec.tls" : "spec.authentication",
             "applies only to bootstrapServers. Remove it");
  } else if (spec.authentication && spec.authentication->NeedsTls() && !spec.tls) {
    AddError(errors, "spec.authentication.type", "requires encryption. Add spec.tls");
  }
  if (spec.autoscaling) ValidateAutoscaling(spec, errors);
  if (spec.preserve_key_order && spec.bootstrap_servers)
    AddError(errors, "spec.preserveKeyOrder", "needs the brokers of a Cluster. Remove it");
  for (const auto& [key, value] : spec.config) {
    if (key.starts_with("dohle.key.order."))
      AddError(errors, "spec.config", "must not contain {}. Use spec.preserveKeyOrder instead", key);
  }
  CheckTopicRestore(spec, errors);
  if (!spec.topic_name) {
    if (name.size() > kMaxTopicNameBytes) {
      AddError(errors, "metadata.name",
               "must have at most {} characters, because it becomes the name of the Kafka "
               "topic. Choose a shorter name, or set spec.topicName",
               kMaxTopicNameBytes);
    }
    return;
  }
  if (*spec.topic_name == "." || *spec.topic_name == "..") {
    AddError(errors, "spec.topicName", "must not be '.' or '..'. Choose another name");
  }
  if (kafka::IsReservedTopic(*spec.topic_name)) {
    AddError(errors, "spec.topicName", "is reserved for one of Kafka's internal topics. Choose another name");
  }
}

}  // namespace dohle::api
