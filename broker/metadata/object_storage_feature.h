// Names the features with which a broker tells the controller that it has certain settings. They are not versions.
#pragma once

#include <string_view>

namespace dohle::metadata {

// A broker registers with the levels 0 and 1 of this feature if it has dohle.object.storage.url. The feature is never
// finalized, so Apache Kafka's controllers accept and store such a registration, and its brokers can still join.
inline constexpr std::string_view kObjectStorageFeature = "dohle.object.storage.version";
// A broker registers with this feature in the same way if it has dohle.restore.url.
inline constexpr std::string_view kRestoreSourceFeature = "dohle.restore.source.version";

}  // namespace dohle::metadata
