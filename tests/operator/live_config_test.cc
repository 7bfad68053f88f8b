// Checks that the operator and the broker agree on the settings that can change without a restart.
#include "operator/resources/live_config.h"

#include <gtest/gtest.h>

#include "broker/server/config/config_def.h"
#include "broker/server/config/setting_effect.h"

namespace dohle {
namespace {

// Throttles are excluded, because they are managed automatically while replicas are moved.
bool IsThrottle(std::string_view key) {
  return key.ends_with("replication.throttled.rate") ||
         key == "replica.alter.log.dirs.io.max.bytes.per.second";
}

TEST(LiveConfigTest, MatchesDynamicBrokerKeys) {
  for (const server::ConfigKey& key : kafka::KeysOf(server::ConfigResource::kBroker)) {
    const bool live =
        key.mode == server::UpdateMode::kClusterWide && key.treatment != server::Treatment::kRefused;
    const bool needs_restart = !server::IgnoredStaticSettingReason(key.name) &&
                               server::IgnoredStoredSettingReason(server::ConfigResource::kBroker, key.name);
    // The balancer manages the throttles, and the active controller manages the id of the archive.
    // The operator declares the config providers itself.
    const bool managed = IsThrottle(key.name) || key.name.starts_with("dohle.object.storage.archive.") ||
                         key.name == "dohle.restore.state" || key.name == "config.providers";
    EXPECT_EQ(resources::IsDynamicConfigKey(key.name), live && !needs_restart && !managed) << key.name;
  }
  EXPECT_TRUE(resources::IsDynamicConfigKey("message.max.bytes"));
  EXPECT_FALSE(resources::IsDynamicConfigKey("log.retention.hours"));
}

}  // namespace
}  // namespace dohle
