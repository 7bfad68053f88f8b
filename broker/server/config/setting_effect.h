// Decides whether a setting takes effect, and what happens to the records when a stored setting is invalid.
//
// The metadata can hold invalid values for two reasons. Another version of Dohle or of Apache Kafka may have
// accepted them. Also, the values of broker settings are validated only by the broker that receives the
// request. The active controller checks the names and the total size of those settings, but not their
// values.
//
// The functions are pure and may be called on any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/server/config/config_def.h"

namespace dohle::server {

// Returns a sentence for the log if `name` is a known broker key that has no effect in server.properties.
std::optional<std::string> IgnoredStaticSettingReason(std::string_view name);

// Returns a sentence for the log if the key `name` has no effect when it is stored in the metadata.
std::optional<std::string> IgnoredStoredSettingReason(ConfigResource resource, std::string_view name);

// Returns a sentence for the client if the broker key `name` must not have a dynamic value on a node with the
// validated settings `static_values`. Such a value is refused in requests, and is ignored if it is already
// stored. That applies to the keys that dohle.listeners.locked protects, and to the keys that have an effect in
// server.properties but would have none as dynamic values. Unknown keys and keys without any effect are allowed.
std::optional<std::string> DynamicSettingRefusal(const ConfigMap& static_values, std::string_view name);

// Returns the stored settings `dynamic` without those that DynamicSettingRefusal() or ListenersRefusal()
// refuses. `cluster_default` is true if they are the defaults of all brokers, which cannot define listeners.
ConfigMap WithoutRefusedSettings(const ConfigMap& static_values, ConfigMap dynamic, bool cluster_default);

// Returns the reason if a stored value cannot be used. Unknown keys are ignored, but they are not invalid.
std::optional<std::string> StoredSettingError(ConfigResource resource, std::string_view name,
                                              std::string_view value);

// Returns whether the stored settings of a topic enable tiered storage (KIP-405).
bool UsesRemoteStorage(const ConfigMap& topic);

// Returns whether a retention or cleanup setting that applies to a topic is invalid, in which case the topic
// must be neither deleted from nor compacted. The arguments are the stored settings of the topic, of this
// broker and of all brokers. An invalid setting does not count if a valid one overrides it.
bool MustKeepAllRecords(const ConfigMap& topic, const ConfigMap& this_broker, const ConfigMap& all_brokers);

}  // namespace dohle::server
