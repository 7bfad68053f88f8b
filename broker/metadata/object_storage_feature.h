// Names the feature with which a broker registers if it has dohle.object.storage.url.
#pragma once

#include <string_view>

namespace dohle::metadata {

// The supported levels are 0 and 1. The feature is never finalized, so Apache Kafka's controllers accept and
// store such a registration, and its brokers can still join the cluster.
inline constexpr std::string_view kObjectStorageFeature = "dohle.object.storage.version";
// A broker registers with this feature in the same way if it has dohle.restore.url.
inline constexpr std::string_view kRestoreSourceFeature = "dohle.restore.source.version";
// Every broker that can restore a topic from the backup of another cluster registers with this feature.
inline constexpr std::string_view kTopicRestoreFeature = "dohle.restore.topic.version";

}  // namespace dohle::metadata
