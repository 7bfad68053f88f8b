// Compares the operator's lists of configuration keys with the broker's tables.
#include "operator/api/config_keys.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "broker/server/config/config_def.h"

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

}  // namespace
}  // namespace dohle
