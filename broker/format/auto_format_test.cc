#include "broker/format/auto_format.h"

#include <gtest/gtest.h>

#include "broker/format/enforced_identity.h"
#include "broker/metadata/format.h"
#include "broker/storage/registry/meta_properties.h"
#include "lib/base/uuid.h"
#include "lib/env/sim/sim_world.h"

namespace dohle {
namespace {

constexpr char kId[] = "AAAAAAAAQACAAAAAAAAAAQ";
constexpr char kOtherId[] = "AAAAAAAAQACAAAAAAAAAAg";
constexpr char kDirectory[] = "AAAAAAAAQACAAAAAAAAACg";
constexpr char kOtherDirectory[] = "AAAAAAAAQACAAAAAAAAACw";
constexpr char kThree[] = "0@a:9093,1@b:9093,2@c:9093";

class FirstFormatTest : public testing::Test {
 protected:
  Status Format(const std::string& cluster_id, const std::string& voters, const std::string& dirs = "/a,/b") {
    server::ConfigMap properties = {
        {"node.id", "0"}, {"log.dirs", dirs}, {"process.roles", "broker,controller"}};
    if (!cluster_id.empty()) properties["dohle.cluster.id"] = cluster_id;
    if (!voters.empty()) {
      properties["controller.quorum.voters"] = voters;
      properties["controller.listener.names"] = "CONTROLLER";
      properties["listeners"] = "PLAINTEXT://:9092,CONTROLLER://:9093";
      properties["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT";
    }
    const auto loaded = server::LoadBrokerConfig(properties);
    if (!loaded.ok()) return loaded.status();
    return FormatNewDirectories(env_, *loaded, "a");
  }
  // Formats a node of a dynamic quorum. Returns "CLUSTER_ID DIRECTORY_ID", followed by " voters" if a voter
  // set was written, or an error message.
  std::string FormatOne(int id, const std::string& directory, const std::string& initial,
                        const std::string& more_key = "", const std::string& more_value = "") {
    server::ConfigMap properties = {
        {"node.id", std::to_string(id)},
        {"log.dirs", directory},
        {"process.roles", "broker,controller"},
        {"dohle.cluster.id", kId},
        {"dohle.initial.controllers", initial},
        {"controller.quorum.bootstrap.servers", "a:9093,b:9093"},
        {"controller.listener.names", "QUORUM"},
        {"listeners", "PLAINTEXT://:9092,QUORUM://:9093"},
        {"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,QUORUM:PLAINTEXT"}};
    if (!more_key.empty()) properties[more_key] = more_value;
    const auto loaded = server::LoadBrokerConfig(properties);
    if (!loaded.ok()) return std::string(Message(loaded.status()));
    const Status formatted = FormatNewDirectories(env_, *loaded, "a");
    if (!formatted.ok()) return std::string(Message(formatted));
    const auto written = storage::ReadMetaProperties(env_.file_system, directory);
    const std::string first = env::JoinPath(directory, "__cluster_metadata-0");
    const bool voters =
        env_.file_system.Exists(env::JoinPath(first, "00000000000000000000-0000000000.checkpoint"));
    return written->cluster_id + " " + ToString(written->directory_id) + (voters ? " voters" : "");
  }
  // Returns the directory's cluster id, or an empty string if it is not formatted.
  std::string IdOf(const std::string& directory) {
    const auto properties = storage::ReadMetaProperties(env_.file_system, directory);
    return properties.ok() ? properties->cluster_id : "";
  }

  env::SimWorld world_{1};
  env::Env& env_ = world_.AddNode("node").env();
};

TEST_F(FirstFormatTest, AStandaloneNodeChoosesAnIdUnlessItIsGivenOne) {
  ASSERT_TRUE(Format("", "").ok());
  EXPECT_TRUE(Uuid::Parse(IdOf("/a")));
  EXPECT_EQ(IdOf("/a"), IdOf("/b"));
  ASSERT_TRUE(Format(kId, "", "/c,/d").ok());
  EXPECT_EQ(IdOf("/c"), kId);
}

TEST_F(FirstFormatTest, MultiNodeQuorumRequiresClusterId) {
  EXPECT_EQ(Format("", kThree).code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(IdOf("/a"), "");
  ASSERT_TRUE(Format(kId, kThree).ok());
  EXPECT_EQ(IdOf("/a"), kId);
  EXPECT_EQ(IdOf("/b"), kId);
  EXPECT_TRUE(Format("", kThree).ok());
}

TEST_F(FirstFormatTest, LeavesDirectoriesOfAnotherClusterUnchanged) {
  ASSERT_TRUE(Format(kId, kThree, "/a").ok());
  EXPECT_TRUE(Format(kOtherId, kThree, "/a").ok());
  EXPECT_EQ(IdOf("/a"), kId);
  EXPECT_FALSE(Format(kOtherId, kThree, "/a,/b").ok());
  EXPECT_EQ(IdOf("/b"), "");
}

TEST_F(FirstFormatTest, AddsAMetadataDirectoryOnlyIfItsLogIsLostAndCanBeFetched) {
  ASSERT_TRUE(Format(kId, kThree, "/a").ok());
  EXPECT_EQ(Format("", kThree, "/a,/b").code(), StatusCode::kFailedPrecondition);
  ASSERT_TRUE(Format(kId, kThree, "/a,/b").ok());
  EXPECT_EQ(IdOf("/b"), kId);
  ASSERT_TRUE(env_.file_system.CreateDirectories("/a/__cluster_metadata-0").ok());
  EXPECT_EQ(Format(kId, "", "/c,/b").code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(Format(kId, kThree, "/c,/a").code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(IdOf("/c"), "");
  ASSERT_TRUE(Format(kId, kThree, "/c,/b").ok());
  EXPECT_EQ(IdOf("/c"), kId);
}

TEST_F(FirstFormatTest, WritesVoterSetOnlyOnInitialControllers) {
  const std::string initial = std::string("0@a:9093:") + kDirectory + ",1@[::1]:9093:" + kOtherDirectory;
  EXPECT_EQ(FormatOne(0, "/a", initial), std::string(kId) + " " + kDirectory + " voters");
  EXPECT_EQ(FormatOne(1, "/b", initial), std::string(kId) + " " + kOtherDirectory + " voters");
  const std::string later = FormatOne(2, "/c", initial);
  EXPECT_TRUE(later.starts_with(std::string(kId) + " ") && !later.ends_with("voters")) << later;
  EXPECT_FALSE(FormatOne(3, "/d", "").ends_with("voters"));
  // A formatted directory is not changed.
  EXPECT_EQ(FormatOne(0, "/a", std::string("0@a:9093:") + kOtherDirectory),
            std::string(kId) + " " + kDirectory + " voters");
}

TEST_F(FirstFormatTest, InitialControllersAreChecked) {
  EXPECT_EQ(FormatOne(0, "/a", "0@a:9093"),
            "initial controllers: 0@a:9093 does not have the form ID@HOST:PORT:DIRECTORY_ID");
  const std::string one = std::string("0@a:9093:") + kDirectory;
  EXPECT_EQ(FormatOne(0, "/a", one + "," + one), "initial controllers: node id 0 is listed more than once");
  EXPECT_EQ(FormatOne(0, "/a", one, "controller.quorum.voters", "0@a:9093"),
            "dohle.initial.controllers and controller.quorum.voters cannot both be set. Remove one of them.");
  EXPECT_EQ(IdOf("/a"), "");
}

TEST_F(FirstFormatTest, AClusterMayBeginAtAnOlderRelease) {
  constexpr char kKey[] = "dohle.release.version";
  const std::string initial = std::string("0@a:9093:") + kDirectory;
  EXPECT_EQ(FormatOne(0, "/a", initial, kKey, "0.9"), "dohle.release.version: unknown metadata.version 0.9");
  EXPECT_EQ(IdOf("/a"), "");
  const auto first_records = [&](const std::string& directory, const std::string& release) {
    FormatOne(0, directory, initial, kKey, release);
    auto records = metadata::ReadBootstrapRecords(env_.file_system, directory);
    EXPECT_TRUE(records.ok()) << records.status();
    return *std::move(records);
  };
  EXPECT_EQ(first_records("/b", ""), first_records("/c", "4.4"));
  EXPECT_NE(first_records("/d", "4.2"), first_records("/e", "4.3"));
}

TEST_F(FirstFormatTest, AnEnforcedIdResetsOnlyDirectoriesWithoutData) {
  env::FileSystem& files = env_.file_system;
  ASSERT_TRUE(Format(kId, kThree).ok());
  for (const std::string data : {"/b/orders-0/x", "/a/__cluster_metadata-0/00000000000000000000.log",
                                 "/a/__cluster_metadata-0/00000000000000000009-0000000001.checkpoint"}) {
    const std::string parent = data.substr(0, data.rfind('/'));
    ASSERT_TRUE(files.CreateDirectories(parent).ok() && files.WriteFileAtomically(data, "records").ok());
    EXPECT_TRUE(EnforceIdentity(files, {"/a", "/b"}, kId, NodeId(0)).ok());
    EXPECT_FALSE(EnforceIdentity(files, {"/a", "/b"}, kId, NodeId(1)).ok());
    EXPECT_FALSE(EnforceIdentity(files, {"/a", "/b"}, "other", NodeId(0)).ok());
    EXPECT_EQ(IdOf("/a"), kId);
    ASSERT_TRUE(files.RemoveRecursively(parent).ok());
  }
  EXPECT_TRUE(EnforceIdentity(files, {"/a", "/b"}, "other", NodeId(0)).ok());
  EXPECT_EQ(IdOf("/a") + IdOf("/b"), "");
}

}  // namespace
}  // namespace dohle
