// The typed configuration of a topic. It consists of the topic's own settings and the defaults from the
// broker's configuration.
//
// The functions are pure and may be called on any thread.
#pragma once

#include "broker/server/config/effective_values.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::server {

// Returns the value of each topic key for a topic that has no settings of its own. Null values are omitted.
ConfigMap TopicDefaults(const EffectiveValues& broker);

// Returns the same defaults as fields.
kafka::TopicSettings DefaultTopicConfig(const EffectiveValues& broker);

// Applies the stored settings of a topic to `defaults`. Unknown keys and invalid values are skipped. If an
// invalid value concerns retention or compaction, the result neither deletes nor compacts records.
kafka::TopicSettings WithOverrides(kafka::TopicSettings defaults, const ConfigMap& overrides);

// Validates the complete set of settings that a topic would have after CreateTopics or AlterConfigs. Returns
// kInvalidArgument with Apache Kafka's message, which the caller reports as INVALID_CONFIG. `topic` holds the
// defaults to which the settings are applied.
Status ValidateTopicOverrides(const ConfigMap& overrides, kafka::TopicSettings topic);

}  // namespace dohle::server
