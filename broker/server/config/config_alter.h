// Validates the configuration changes of AlterConfigs, IncrementalAlterConfigs and CreateTopics,
// with Apache Kafka's error codes and messages.
//
// As in Apache Kafka, validation happens in two places. The broker that receives the request calls
// CheckAlterRequest(), and CheckBrokerChange() for BROKER resources. The active controller calls
// ValidateOverrides() for everything that it stores.
//
// The functions are pure and may be called on any thread.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "broker/server/config/broker_config.h"
#include "broker/server/config/config_view.h"
#include "lib/kafka/error_code.h"

namespace dohle::server {

// The operation of a change. The values are those of Apache Kafka's AlterConfigOp.OpType.
enum class AlterOp : int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };

struct ConfigChange {
  std::string name;
  AlterOp op = AlterOp::kSet;
  std::optional<std::string> value;  // nullopt represents a null value in the request.
};

// The result of a validation. A failure has the code INVALID_CONFIG or INVALID_REQUEST.
struct ConfigError {
  kafka::ErrorCode code = kafka::ErrorCode::kNone;
  std::string message;
  bool ok() const { return code == kafka::ErrorCode::kNone; }
};

// Returns whether `changes` only requests or returns a restart permit. Any broker forwards such a change for
// any node, because the active controller decides it from the state of the whole cluster.
bool IsRestartPermit(std::span<const ConfigChange> changes);

// Checks the structure of a request without parsing its values. Rejects duplicate keys and null values. For
// BROKER and BROKER_LOGGER resources, it also rejects unknown operations and a resource name other than
// `node_id`. A BROKER resource may have an empty name, and a restart permit may name any node.
ConfigError CheckAlterRequest(ConfigResource resource, std::string_view resource_name, int32_t node_id,
                              std::span<const ConfigChange> changes);

// Validates the complete set of stored settings that a resource would have. `broker` holds the configuration
// of the controller's own node. For a BROKER resource, only the name is checked, because the receiving broker
// has validated the values. A BROKER_LOGGER resource is always rejected, because log levels are not stored.
ConfigError ValidateOverrides(ConfigResource resource, std::string_view resource_name,
                              const ConfigMap& overrides, const LoadedConfig& broker);

// Validates a change of a BROKER resource on the broker that received it. `current` holds the stored dynamic
// settings of that resource, and `cluster_default` is true if the resource is the cluster-wide default. The
// function applies `changes` to `current` and then checks that:
//  - all keys can be changed dynamically and have valid values,
//  - per-broker keys are not set on the cluster-wide default,
//  - security keys have a listener prefix, and
//  - the values are consistent with the rest of `view`.
// If the change is valid and `result` is not null, `result` receives the values that the broker would have.
ConfigError CheckBrokerChange(const ConfigView& view, bool cluster_default,
                              std::span<const ConfigChange> changes, ConfigMap current,
                              std::optional<EffectiveValues>* result = nullptr);

// Returns an error if `changes` sets a key that DynamicSettingRefusal() refuses, a key of a listener that the
// node would not have, or a config provider that it cannot create, or if the listeners cannot change in this
// way. `now` is the node's current configuration, and `result` comes from CheckBrokerChange().
std::optional<ConfigError> CheckChangeTakesEffect(const LoadedConfig& now, bool cluster_default,
                                                  std::span<const ConfigChange> changes,
                                                  const EffectiveValues& result);

}  // namespace dohle::server
