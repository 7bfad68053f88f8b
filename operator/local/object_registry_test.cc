#include "operator/local/object_registry.h"

#include <gmock/gmock.h>

#include "operator/local/testing/registry_fixture.h"

namespace dohle::local {
namespace {

TEST_F(RegistryTest, ReportsAffectedObjectsWithoutChangingThem) {
  Create("owner");
  Create("dependent", OwnedBy("owner"));
  EXPECT_THAT(std::exchange(reported_, {}), testing::ElementsAre("dependent"));
  ASSERT_TRUE(registry_.Delete(Target("owner"), {}).ok());
  EXPECT_NE(Target("dependent").object, nullptr);
  EXPECT_THAT(std::exchange(reported_, {}), testing::ElementsAre("owner"));
  ASSERT_TRUE(registry_.Delete(Target("dependent"), {}).ok());
  EXPECT_THAT(reported_, testing::ElementsAre("dependent"));
}

TEST_F(RegistryTest, DeletedObjectDisappearsWithItsLastFinalizer) {
  Create("held", {{"finalizers", k8s::Json::array({"example.com/hold"})}});
  ASSERT_TRUE(registry_.Delete(Target("held"), {}).ok());
  k8s::Json object = *Target("held").object;
  EXPECT_TRUE(IsDeleting(object));
  EXPECT_FALSE(CanBeErased(object));
  object["metadata"].erase("finalizers");
  ASSERT_TRUE(registry_.Update(Target("held"), object, k8s::Subresource::kNone, {}).ok());
  EXPECT_EQ(Target("held").object, nullptr);
}

TEST_F(RegistryTest, StoresNothingAfterDryRunOrRejection) {
  const k8s::Json object = k8s::NewObject(k8s::kConfigMaps, {"default", "a"});
  EXPECT_TRUE(registry_.Create(Target("a"), object, {}, /*dry_run=*/true).ok());
  registry_.AddRule(*FindKind(k8s::kConfigMaps), [](k8s::Json&, const k8s::Json*) {
    return InvalidArgumentError("data: Required value");
  });
  EXPECT_EQ(Message(registry_.Create(Target("a"), object, {}, /*dry_run=*/false).status()),
            "ConfigMap \"a\" is invalid: data: Required value");
  EXPECT_EQ(Target("a").object, nullptr);
}

}  // namespace
}  // namespace dohle::local
