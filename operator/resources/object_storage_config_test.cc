#include "operator/resources/object_storage_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/decode.h"
#include "operator/resources/pod_settings.h"

namespace dohle::resources {
namespace {

std::string StoreErrors(const std::string& storage) {
  const k8s::Json cluster = k8s::ReadJson(R"({"spec":{"objectStorage":)" + storage + "}}");
  return api::ToString(api::DecodeClusterSpec(cluster).errors);
}

TEST(ObjectStorageConfigTest, RefusesInvalidSettingsAndUnrelatedAnnotations) {
  using ::testing::HasSubstr;
  EXPECT_EQ(StoreErrors(R"({"url":"s3://acme/a","serviceAccountAnnotations":{"iam.gke.io/x":"y"}})"), "");
  EXPECT_THAT(StoreErrors(R"({"url":"ftp://acme"})"), HasSubstr("spec.objectStorage.url"));
  EXPECT_THAT(StoreErrors(R"({"url":"file:///a","kmsKey":"k"})"), HasSubstr("kmsKey does not apply"));
  EXPECT_THAT(StoreErrors(R"({"url":"s3://acme","serviceAccountAnnotations":{"kubernetes.io/x":"y"}})"),
              HasSubstr("must not contain kubernetes.io/x"));
}

TEST(ObjectStorageConfigTest, ADirectoryMustBeSharedOnKubernetes) {
  api::ClusterSpec spec;
  spec.object_storage.emplace().url = "file:///shared/main";
  const auto accepts = [&](const std::string& source, const std::string& mount) {
    spec.pod_template.volumes = R"([{"name":"v",)" + source + "}]";
    spec.pod_template.containers = R"([{"name":"broker","volumeMounts":[{"name":"v",)" + mount + "}]}]";
    return CheckArchiveDirectory(spec, {}).empty();
  };
  EXPECT_FALSE(CheckArchiveDirectory(spec, {}).empty());
  const std::string claim = R"("persistentVolumeClaim":{"claimName":"c"})", path = R"("mountPath":"/shared")";
  EXPECT_TRUE(accepts(claim, path));
  EXPECT_FALSE(accepts(R"("emptyDir":{})", path));
  EXPECT_FALSE(accepts(claim, R"("mountPath":"/share")"));
  EXPECT_FALSE(accepts(claim, path + R"(,"readOnly":true)"));
  spec.controllers.pod_template.emplace();
  EXPECT_FALSE(accepts(claim, path));
}

TEST(ObjectStorageConfigTest, LocalModeDependsOnItsDataDirectory) {
  const k8s::ObjectMeta meta;
  api::ClusterSpec spec;
  spec.object_storage.emplace().url = "file:///state/volumes/a";
  const Options original{.addressing = Addressing::kPodIp, .data_directory = "/state"};
  const Options copy{.addressing = Addressing::kPodIp, .data_directory = "/copy"};
  EXPECT_FALSE(CheckArchiveDirectory(spec, original).empty());
  EXPECT_TRUE(CheckArchiveDirectory(spec, copy).empty());
  EXPECT_NE(ArchiveOwner({meta, spec, original}), ArchiveOwner({meta, spec, copy}));
}

TEST(ObjectStorageConfigTest, TheCacheFitsTheMemoryLimit) {
  const k8s::ObjectMeta meta;
  const Options options;
  const std::string key = "dohle.object.storage.cache.bytes";
  api::ClusterSpec spec;
  spec.object_storage.emplace().url = "s3://acme";
  const auto cache = [&] { return ObjectStorageProperties({meta, spec, options}, Role::kBroker)[key]; };
  EXPECT_EQ(cache(), "");
  spec.resources = R"({"limits":{"memory":"256Mi"}})";
  EXPECT_EQ(cache(), "33554432");
  spec.config.emplace_back(key, "100000000");
  EXPECT_EQ(cache(), "");
}

TEST(ObjectStorageConfigTest, ACorrectedRestoreRestartsPodsButAFinishedOneDoesNot) {
  const k8s::ObjectMeta meta;
  const Options options;
  api::ClusterSpec spec;
  spec.restore.emplace().from = {.url = "s3://acme", .credentials_secret_name = "wrong"};
  const ClusterContext restoring{.meta = meta, .spec = spec, .options = options, .restore_point = 7};
  const ClusterContext finished{meta, spec, options};
  EXPECT_EQ(ObjectStorageProperties(restoring, Role::kController)["dohle.restore.point"], "7");
  EXPECT_TRUE(ObjectStorageProperties(finished, Role::kController).empty());
  EXPECT_TRUE(ObjectStorageMounts(finished).empty());
  const std::string recorded = k8s::WriteJson(PodSettings(restoring, {}, {}));
  spec.restore->from->credentials_secret_name = "right";
  EXPECT_EQ(ChangesSince(recorded, PodSettings(restoring, {}, {})), "restore");
  EXPECT_EQ(ChangesSince(recorded, PodSettings(finished, {}, {})), "");
}

}  // namespace
}  // namespace dohle::resources
