#include "broker/controller/user_registry_rules.h"

#include <gtest/gtest.h>

#include "lib/kafka/user_registry.h"

namespace dohle::controller {
namespace {

TEST(UserRegistryRulesTest, AcceptsOnlyWellFormedRecordsWithinTheLimits) {
  const std::string record = "state=active login=scram owner=a";
  metadata::ConfigResource registry{metadata::ConfigResourceType::kUserRegistry, "users"};
  MetadataImage image;
  const auto accepts = [&](const std::string& user, std::optional<std::string> value) {
    RecordList changes;
    changes.push_back(ConfigChange(registry, user, std::move(value)));
    return ValidateUserRegistryChanges(image, registry, changes).ok();
  };
  EXPECT_TRUE(accepts("alice", record));
  EXPECT_FALSE(accepts("alice", "state=active"));
  EXPECT_FALSE(accepts(std::string(kafka::kMaxUserRecordBytes, 'a'), record));

  metadata::ConfigMap full;
  while (full.size() < kafka::kMaxUserRecords) full.emplace(std::to_string(full.size()), "");
  image.configs.by_resource.Set(metadata::ConfigsImage::Key(registry.type, registry.name), std::move(full));
  EXPECT_FALSE(accepts("alice", record));
  EXPECT_TRUE(accepts("7", record));
  EXPECT_TRUE(accepts("7", std::nullopt));

  registry.name = "other";
  EXPECT_FALSE(accepts("7", record));
}

}  // namespace
}  // namespace dohle::controller
