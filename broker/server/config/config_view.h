// Computes the results of DescribeConfigs, which are the effective values of a resource and their sources.
// The behaviour follows org.apache.kafka.server.ConfigHelper, including the order of synonyms.
//
// A ConfigView is immutable, and may be used on any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/effective_values.h"

namespace dohle::server {

// The origin of a value. The enumerators match Apache Kafka's DescribeConfigsResponse.ConfigSource.
enum class ConfigSource : int8_t {
  kUnknown = 0,
  kTopic = 1,
  kDynamicBroker = 2,
  kDynamicDefaultBroker = 3,
  kStaticBroker = 4,
  kDefault = 5,
  kDynamicBrokerLogger = 6,
  kClientMetrics = 7,
  kGroup = 8,
};

struct ConfigSynonym {
  std::string name;
  std::optional<std::string> value;  // nullopt if the value is sensitive.
  ConfigSource source = ConfigSource::kUnknown;
};

struct ConfigEntry {
  std::string name;
  std::optional<std::string> value;  // nullopt if the value is null or sensitive.
  ConfigSource source = ConfigSource::kDefault;
  bool read_only = false;
  bool sensitive = false;
  ConfigType type = ConfigType::kUnknown;
  std::string_view documentation;       // Empty for unknown keys.
  std::vector<ConfigSynonym> synonyms;  // In order of decreasing precedence.
};

// The configuration of this broker in its three layers: static, dynamic cluster-wide, and dynamic per-broker.
class ConfigView {
 public:
  // `static_values` must have been validated by LoadBrokerConfig(). `dynamic_broker` and `dynamic_cluster`
  // are the stored settings of the BROKER resources whose names are this broker's id and the empty string.
  ConfigView(ConfigMap static_values, ConfigMap dynamic_broker, ConfigMap dynamic_cluster);

  // Returns the effective values. Per-broker settings override cluster-wide ones, which override static ones
  // and the defaults. As in Apache Kafka, invalid dynamic values are ignored, and a dynamic value also
  // overrides its synonyms. For example, a dynamic log.retention.ms overrides a static log.retention.hours.
  const EffectiveValues& values() const { return values_; }
  // These accessors return the layers. The two dynamic layers exclude the invalid settings.
  const ConfigMap& dynamic_broker() const { return dynamic_broker_; }
  const ConfigMap& dynamic_cluster() const { return dynamic_cluster_; }
  const ConfigMap& static_values() const { return static_; }

  // Describes this broker. Keys that Apache Kafka does not have are left out unless they are set or
  // `with_unset_dohle_keys` is true.
  std::vector<ConfigEntry> DescribeBroker(bool with_unset_dohle_keys = false) const;
  // Describes the cluster-wide dynamic settings, which belong to the BROKER resource with an empty name.
  std::vector<ConfigEntry> DescribeClusterDefault() const;
  // These three functions describe a resource whose stored settings are the first argument. If `only` is not empty, the
  // result has no other key.
  std::vector<ConfigEntry> DescribeTopic(const ConfigMap& overrides, std::string_view only = {}) const;
  std::vector<ConfigEntry> DescribeGroup(const ConfigMap& overrides) const;
  static std::vector<ConfigEntry> DescribeClientMetrics(const ConfigMap& subscription);
  // Describes a BROKER_LOGGER resource. `levels` maps the name of each logger to its level.
  static std::vector<ConfigEntry> DescribeLoggers(const ConfigMap& levels);

 private:
  std::vector<ConfigSynonym> Synonyms(std::string_view name, bool sensitive) const;
  ConfigEntry DescribeBrokerKey(std::string_view name, std::optional<std::string> value) const;

  ConfigMap static_;
  ConfigMap dynamic_broker_;
  ConfigMap dynamic_cluster_;
  EffectiveValues values_;
  ConfigMap topic_defaults_;
};

// Copies the settings of `dynamic` into `base`. As in Apache Kafka, the synonyms of each dynamic key are
// removed from `base` first.
void OverlayDynamic(const ConfigMap& dynamic, ConfigMap& base);

}  // namespace dohle::server
