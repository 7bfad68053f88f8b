#include "operator/resources/object_storage_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/decode.h"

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
  spec.object_storage = {.url = "file:///shared/main"};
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
  spec.object_storage = {.url = "file:///state/volumes/a"};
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
  spec.object_storage = {.url = "s3://acme"};
  const auto cache = [&] { return ObjectStorageProperties({meta, spec, options}, Role::kBroker)[key]; };
  EXPECT_EQ(cache(), "");
  spec.resources = R"({"limits":{"memory":"256Mi"}})";
  EXPECT_EQ(cache(), "33554432");
  spec.config.emplace_back(key, "100000000");
  EXPECT_EQ(cache(), "");
}

}  // namespace
}  // namespace dohle::resources
