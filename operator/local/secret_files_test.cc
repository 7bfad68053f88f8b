#include "operator/local/secret_files.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "lib/env/sim/sim_process_launcher.h"
#include "operator/k8s/object.h"
#include "operator/local/pod_runner.h"
#include "operator/local/secret_rules.h"
#include "operator/local/testing/store_fixture.h"

namespace dohle::local {
namespace {

class SecretFilesTest : public StoreTest {
 protected:
  SecretFilesTest() { env::Spawn(executor(), runner_.Run()); }

  // Creates or replaces the Secret "s" with these fields, and lets the files follow.
  StatusOr<k8s::Json> Put(const std::string& fields) {
    k8s::Json secret = k8s::NewObject(k8s::kSecrets, {"default", "s"});
    secret.update(k8s::ReadJson(fields));
    StatusOr<k8s::Json> stored = Do(store().Replace(k8s::kSecrets, secret, k8s::Subresource::kNone));
    if (absl::IsNotFound(stored.status())) stored = Do(store().Create(k8s::kSecrets, secret));
    world().RunFor(absl::Seconds(2));
    return stored;
  }
  void AddPod(const std::string& volume) {
    k8s::Json map = k8s::NewObject(k8s::kConfigMaps, {"default", "c"});
    map["data"]["file"] = "a=/tls/key b=${dir:/tls:key} c=/tlsx";
    ASSERT_TRUE(Do(store().Create(k8s::kConfigMaps, map)).ok());
    k8s::Json pod = k8s::NewObject(k8s::kPods, {"default", "p"});
    pod["spec"] = k8s::ReadJson(R"({"containers": [{"name": "broker", "command": ["/dohle-broker"],
        "volumeMounts": [{"name": "v", "mountPath": "/tls"}]}],
        "volumes": [{"name": "v"}, {"name": "c", "configMap": {"name": "c"}}]})");
    pod["spec"]["volumes"][0].update(k8s::ReadJson(volume));
    ASSERT_TRUE(Do(store().Create(k8s::kPods, pod)).ok());
    world().RunFor(absl::Seconds(2));
  }
  std::string Read(const std::string& path) {
    return node().env().file_system.ReadFileToString("/data/" + path).value_or("missing");
  }
  std::string Mounted(const std::string& file) { return Read("pods/default/p/volumes/v/" + file); }
  bool Started() { return launcher_.Latest("dohle-broker") != nullptr; }

  env::SimProcessLauncher launcher_;
  PodRunner runner_{node().env(), executor(), store(), launcher_, {"/data", "/bin"}};
};

TEST_F(SecretFilesTest, APodWaitsForItsSecretAndThenFollowsIt) {
  AddPod(R"({"secret": {"secretName": "s"}})");
  EXPECT_FALSE(Started());
  ASSERT_TRUE(Put(R"({"stringData": {"key": "one", "old": ""}})").ok());
  EXPECT_TRUE(Started());
  EXPECT_EQ(Mounted("key"), "one");
  EXPECT_EQ(Mounted("old"), "");
  EXPECT_EQ(Read("pods/default/p/volumes/c/file"),
            "a=/data/pods/default/p/volumes/v/key b=${dir:/data/pods/default/p/volumes/v:key} c=/tlsx");
  ASSERT_TRUE(Put(R"({"data": {"key": "AP8="}})").ok());
  EXPECT_EQ(Mounted("key"), std::string("\0\xff", 2));
  EXPECT_EQ(Read("secrets/default/s/key"), Mounted("key"));
  EXPECT_EQ(Mounted("old"), "missing");

  ASSERT_TRUE(Do(store().Delete(k8s::kSecrets, {"default", "s"}, {})).ok());
  world().RunFor(absl::Seconds(2));
  EXPECT_EQ(Mounted("key"), std::string("\0\xff", 2));
  EXPECT_EQ(Read("secrets/default/s/key"), "missing");
}

TEST_F(SecretFilesTest, ProjectsOnlyTheSelectedKeys) {
  ASSERT_TRUE(Put(R"({"stringData": {"other": "two"}})").ok());
  AddPod(R"({"projected": {"sources": [{"secret": {"name": "s", "items": [{"key": "key", "path": "file"}]}},
                                       {"secret": {"name": "absent", "optional": true}}]}})");
  EXPECT_FALSE(Started());
  ASSERT_TRUE(Put(R"({"stringData": {"key": "one", "other": "two"}})").ok());
  EXPECT_TRUE(Started());
  EXPECT_EQ(Mounted("file"), "one");
  EXPECT_EQ(Mounted("other"), "missing");
}

TEST_F(SecretFilesTest, RejectsInvalidSecretsWithoutQuotingValues) {
  ASSERT_TRUE(Put("{}").ok());
  for (const char* fields :
       {R"({"data": {"key": "hidden!"}})", R"({"stringData": {"../key": "hidden"}})",
        R"({"stringData": {"key": ["hidden"]}})", R"({"data": "hidden"})", R"({"type": "another"})"}) {
    const Status status = Put(fields).status();
    EXPECT_EQ(status.code(), StatusCode::kInvalidArgument) << fields;
    EXPECT_THAT(status.ToString(), testing::Not(testing::HasSubstr("hidden")));
  }
}

TEST_F(SecretFilesTest, RedactionKeepsOnlyTheKeys) {
  k8s::Json secret = Put(R"({"stringData": {"key": "hidden"}})").value();
  RedactSecret(secret);
  EXPECT_EQ(k8s::WriteJson(secret["data"]), R"({"key":""})");
  EXPECT_FALSE(secret.contains("stringData"));
}

}  // namespace
}  // namespace dohle::local
