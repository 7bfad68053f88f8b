#include "operator/api/validate.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "operator/api/maintenance_fields.h"
#include "operator/api/owned_config.h"
#include "operator/api/quantity.h"
#include "operator/api/reserved_topics.h"
#include "operator/api/security_fields.h"
#include "operator/api/string_formats.h"

namespace dohle::api {
namespace {

constexpr size_t kMaxClusterNameBytes = 40;
constexpr size_t kMaxTopicNameBytes = 249;

class FieldErrors {
 public:
  explicit FieldErrors(std::vector<FieldError>& errors) : errors_(errors) {}

  void ReportError(std::string path, std::string message) {
    const bool reported = std::any_of(errors_.begin(), errors_.end(),
                                      [&](const FieldError& error) { return error.path == path; });
    if (!reported && errors_.size() < kMaxFieldErrors)
      errors_.push_back({std::move(path), std::move(message)});
  }
  void ReportErrors(std::vector<FieldError> found) {
    for (FieldError& error : found) ReportError(std::move(error.path), std::move(error.message));
  }

 private:
  std::vector<FieldError>& errors_;
};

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

void ValidateLabels(const std::string& path, const StringPairs& labels, FieldErrors& errors) {
  for (const auto& [key, value] : labels) {
    if (key.starts_with("dohle.dev/") || key.starts_with("app.kubernetes.io/")) {
      errors.ReportError(
          path,
          fmt::format(
              "must not contain {}, because its prefix is reserved for the operator. Choose another prefix",
              key));
    }
  }
}

void ValidateListener(const std::string& path, const Listener& listener, FieldErrors& errors) {
  if (listener.name == "controller" || listener.name == "metrics") {
    errors.ReportError(
        path + ".name",
        "must not be controller or metrics, because these names are reserved. Choose another name");
  }
  if (listener.port == kMetricsPort || listener.port == kControllerPort) {
    errors.ReportError(
        path + ".port",
        fmt::format(
            "must not be {} or {}, which are reserved for metrics and the controller. Choose another port",
            kMetricsPort, kControllerPort));
  }
  if (listener.node_port && listener.type != ListenerType::kNodePort) {
    errors.ReportError(path + ".nodePort",
                       "applies only to listeners of type NodePort. Remove it, or set type to NodePort");
  }
  if (const auto& host = listener.advertised_host) {
    if (const std::string_view unknown = UnknownPlaceholder(*host); !unknown.empty()) {
      errors.ReportError(path + ".advertisedHost",
                         fmt::format("contains the unknown placeholder {}. Use one of {}", unknown,
                                     fmt::join(kAdvertisedPlaceholders, ", ")));
    } else if (!std::all_of(host->begin(), host->end(), IsHostCharacter)) {
      errors.ReportError(path + ".advertisedHost", "must be a host name or an address");
    }
  }
  if (const auto& port = listener.advertised_port) {
    const bool plain = port->find('{') == std::string::npos;
    int value = 0;
    const auto [end, error] = std::from_chars(port->data(), port->data() + port->size(), value);
    if (plain && (error != std::errc() || end != port->data() + port->size() || value < 1 || value > 65535)) {
      errors.ReportError(path + ".advertisedPort", "must be a port from 1 to 65535");
    }
    if (port->find("{nodePort}") != std::string::npos &&
        (listener.type == ListenerType::kInternal || listener.type == ListenerType::kGateway)) {
      errors.ReportError(path + ".advertisedPort",
                         fmt::format("contains {{nodePort}}, but a listener of type {} has no node port",
                                     Name(listener.type)));
    }
  }
  errors.ReportErrors(CheckExternalAccess(path, listener));
  ValidateLabels(path + ".bootstrapService.labels", listener.external.bootstrap_service.labels, errors);
  ValidateLabels(path + ".brokerServices.labels", listener.external.broker_services.labels, errors);
}

void ValidateListeners(const std::vector<Listener>& listeners, FieldErrors& errors) {
  for (size_t i = 0; i < listeners.size(); ++i) {
    const std::string path = fmt::format("spec.listeners[{}]", i);
    ValidateListener(path, listeners[i], errors);
    for (size_t j = 0; j < i; ++j) {
      if (listeners[j].port == listeners[i].port) {
        errors.ReportError(path + ".port", "is already used by another listener, but must be unique");
      }
    }
  }
  if (std::none_of(listeners.begin(), listeners.end(),
                   [](const Listener& listener) { return listener.type == ListenerType::kInternal; })) {
    errors.ReportError("spec.listeners",
                       "must include a listener of type Internal, because every Cluster needs one");
  }
}

void ValidateAutoscaling(const ClusterAutoscaling& autoscaling, FieldErrors& errors) {
  if (autoscaling.min_brokers > autoscaling.max_brokers) {
    errors.ReportError("spec.autoscaling.minBrokers",
                       fmt::format("must be at most maxBrokers, which is {}", autoscaling.max_brokers));
  }
  if (!autoscaling.target_bytes_per_second && !autoscaling.target_cpu_percent &&
      !autoscaling.target_disk_percent) {
    errors.ReportError("spec.autoscaling",
                       "must have targetBytesPerSecondPerBroker, targetCpuPercent or targetDiskPercent");
  }
}

void ValidateAutoscaling(const TopicSpec& spec, FieldErrors& errors) {
  const TopicAutoscaling& autoscaling = *spec.autoscaling;
  if (autoscaling.max_partitions < spec.MinPartitions()) {
    errors.ReportError("spec.autoscaling.maxPartitions",
                       fmt::format("must be at least spec.partitions, which is {}", spec.MinPartitions()));
  }
  if (!autoscaling.target_bytes_per_second && !autoscaling.target_lag_seconds) {
    errors.ReportError("spec.autoscaling", "must have targetBytesPerSecondPerPartition or targetLagSeconds");
  }
}

void ValidateControllers(const Controllers& controllers, FieldErrors& errors) {
  if (controllers.replicas.value_or(1) % 2 == 1) return;
  errors.ReportError(
      "spec.controllers.replicas",
      "must be odd, because an additional voter that makes the number even tolerates no additional failure");
}

bool PortsInRange(std::string_view addresses) {
  while (!addresses.empty()) {
    const size_t comma = std::min(addresses.find(','), addresses.size());
    const std::string_view address = addresses.substr(0, comma);
    const std::string_view port = address.substr(address.rfind(':') + 1);
    int value = 0;
    std::from_chars(port.data(), port.data() + port.size(), value);
    if (value < 1 || value > 65535) return false;
    addresses.remove_prefix(std::min(comma + 1, addresses.size()));
  }
  return true;
}

void ValidateStorage(const Storage& storage, FieldErrors& errors) {
  for (size_t i = 0; i < storage.volumes.size(); ++i) {
    const StorageVolume& volume = storage.volumes[i];
    const std::optional<AutoGrow>& grow = volume.auto_grow ? volume.auto_grow : storage.auto_grow;
    if (!grow) continue;
    const auto size = ParseQuantity(volume.size);
    const auto max_bytes = ParseQuantity(grow->max_size);
    if (!size || !max_bytes || *size <= *max_bytes) continue;
    errors.ReportError(volume.auto_grow ? fmt::format("spec.storage.volumes[{}].autoGrow.maxSize", i)
                                        : std::string("spec.storage.autoGrow.maxSize"),
                       fmt::format("is {}, which is less than the size of volume {} ({}). Raise maxSize",
                                   grow->max_size, volume.name, volume.size));
  }
}

void ValidatePodTemplates(const ClusterSpec& spec, FieldErrors& errors) {
  std::vector<std::pair<std::string, int32_t>> ports = {{"controller", kControllerPort},
                                                        {"metrics", kMetricsPort}};
  const auto validate = [&](const std::string& path, const PodTemplate& pod_template) {
    errors.ReportErrors(CheckPodTemplate(path, pod_template, ports));
    ValidateLabels(path + ".metadata.labels", pod_template.metadata.labels, errors);
  };
  if (spec.controllers.pod_template) validate("spec.controllers.podTemplate", *spec.controllers.pod_template);
  for (const Listener& listener : spec.listeners) ports.emplace_back(listener.name, listener.port);
  validate("spec.podTemplate", spec.pod_template);
}

}  // namespace

void Validate(std::string_view name, const ClusterSpec& spec, std::vector<FieldError>& found) {
  FieldErrors errors(found);
  if (!name.empty() && (name.size() > kMaxClusterNameBytes || !kNameFormat.matches(name))) {
    errors.ReportError(
        "metadata.name",
        fmt::format("must be at most {} lower case letters, digits and dashes and begin with a "
                    "letter, because Services are named after it. Choose another name",
                    kMaxClusterNameBytes));
  }
  ValidateControllers(spec.controllers, errors);
  ValidateListeners(spec.listeners, errors);
  errors.ReportErrors(CheckSecurity(spec));
  for (const auto& [key, value] : spec.config) {
    if (const OwnedConfig* owned = FindOwnedBrokerConfig(key)) {
      errors.ReportError(fmt::format("spec.config[\"{}\"]", key),
                         fmt::format("must not be set. {}", owned->advice));
    }
  }
  if (spec.autoscaling) ValidateAutoscaling(*spec.autoscaling, errors);
  ValidateStorage(spec.storage, errors);
  if (const auto error = spec.maintenance ? ValidateMaintenance(*spec.maintenance) : std::nullopt)
    errors.ReportError(error->path, error->message);
  ValidatePodTemplates(spec, errors);
  ValidateLabels("spec.serviceMetadata.labels", spec.service_metadata.labels, errors);
}

void Validate(std::string_view name, const TopicSpec& spec, std::vector<FieldError>& found) {
  FieldErrors errors(found);
  const bool misspelt = std::any_of(found.begin(), found.end(), [](const FieldError& error) {
    return error.path == "spec.cluster" || error.path == "spec.bootstrapServers";
  });
  if (!misspelt && spec.cluster.has_value() == spec.bootstrap_servers.has_value()) {
    errors.ReportError(
        "spec",
        "must have either cluster, the name of a Cluster in this namespace, or bootstrapServers, the "
        "addresses of any Kafka cluster");
  }
  if (spec.bootstrap_servers && !PortsInRange(*spec.bootstrap_servers)) {
    errors.ReportError("spec.bootstrapServers", "has a port that is not between 1 and 65535");
  }
  if (spec.cluster && (spec.tls || spec.authentication)) {
    errors.ReportError(spec.tls ? "spec.tls" : "spec.authentication",
                       "applies only to bootstrapServers. Remove it");
  } else if (spec.authentication && spec.authentication->NeedsTls() && !spec.tls) {
    errors.ReportError("spec.authentication.type", "requires encryption. Add spec.tls");
  }
  if (spec.autoscaling) ValidateAutoscaling(spec, errors);
  if (!spec.topic_name) {
    if (name.size() > kMaxTopicNameBytes) {
      errors.ReportError(
          "metadata.name",
          fmt::format("must have at most {} characters, because it becomes the name of the Kafka "
                      "topic. Choose a shorter name, or set spec.topicName",
                      kMaxTopicNameBytes));
    }
    return;
  }
  if (*spec.topic_name == "." || *spec.topic_name == "..") {
    errors.ReportError("spec.topicName", "must not be '.' or '..'. Choose another name");
  }
  if (IsReservedTopic(*spec.topic_name)) {
    errors.ReportError("spec.topicName",
                       "is reserved for one of Kafka's internal topics. Choose another name");
  }
}

}  // namespace dohle::api
