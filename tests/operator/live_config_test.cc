// Compares the operator's list of settings that can change without a restart with the broker's own table.
#include "operator/resources/live_config.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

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
  std::vector<std::string> expected;
  for (const server::ConfigKey& key : server::KeysOf(server::ConfigResource::kBroker)) {
    const bool live =
        key.mode == server::UpdateMode::kClusterWide && key.treatment != server::Treatment::kRefused;
    const bool needs_restart = !server::IgnoredStaticSettingReason(key.name) &&
                               server::IgnoredStoredSettingReason(server::ConfigResource::kBroker, key.name);
    if (live && !needs_restart && !IsThrottle(key.name)) expected.emplace_back(key.name);
  }
  std::sort(expected.begin(), expected.end());
  const std::vector<std::string> keys(resources::DynamicConfigKeys().begin(),
                                      resources::DynamicConfigKeys().end());
  EXPECT_EQ(keys, expected);
  for (const std::string& key : expected) EXPECT_TRUE(resources::IsDynamicConfigKey(key)) << key;
  EXPECT_FALSE(resources::IsDynamicConfigKey("log.retention.hours"));
  EXPECT_FALSE(resources::IsDynamicConfigKey("num.replica.fetchers"));
}

}  // namespace
}  // namespace dohle
