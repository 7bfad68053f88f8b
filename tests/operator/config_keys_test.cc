// Compares the operator's lists of configuration keys with the broker's tables.
#include "operator/api/config_keys.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "broker/server/config/config_def.h"
#include "operator/api/owned_config.h"
#include "operator/strimzi/config.h"
#include "operator/strimzi/security.h"

namespace dohle {
namespace {

std::vector<std::string_view> NamesOf(server::ConfigResource resource) {
  std::vector<std::string_view> names;
  for (const server::ConfigKey& key : server::KeysOf(resource)) names.push_back(key.name);
  return names;
}

TEST(ConfigKeysTest, TheOperatorKnowsEveryBrokerKey) {
  const std::vector<std::string_view> keys(api::BrokerKeys().begin(), api::BrokerKeys().end());
  EXPECT_THAT(keys, testing::ContainerEq(NamesOf(server::ConfigResource::kBroker)))
      << "Update operator/api/broker_keys.inc.";
}

TEST(ConfigKeysTest, TheOperatorKnowsEveryTopicKey) {
  std::vector<std::string_view> keys;
  for (const api::TopicKey& key : api::TopicKeys()) {
    keys.push_back(key.name);
    EXPECT_TRUE(key.broker_key.empty() || server::FindBrokerKey(key.broker_key) != nullptr) << key.name;
  }
  EXPECT_THAT(keys, testing::ContainerEq(NamesOf(server::ConfigResource::kTopic)))
      << "Update operator/api/config_keys.cc.";
}

TEST(ConfigKeysTest, TheImportFromStrimziReportsExactlyTheKeysWithoutEffect) {
  for (const auto resource : {server::ConfigResource::kBroker, server::ConfigResource::kTopic}) {
    for (const server::ConfigKey& key : server::KeysOf(resource)) {
      if (strimzi::IsSecurityProperty(key.name) || api::FindOwnedBrokerConfig(key.name) != nullptr) continue;
      EXPECT_EQ(strimzi::LacksEffect(key.name), key.treatment != server::Treatment::kHonoured)
          << "Update operator/strimzi/config.cc for " << key.name;
    }
  }
}

}  // namespace
}  // namespace dohle
