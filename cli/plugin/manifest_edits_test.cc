#include "cli/plugin/manifest_edits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "lib/env/sim/run_in_world.h"
#include "operator/local/deletion_request.h"

namespace dohle::plugin {
namespace {

using ::testing::HasSubstr;

// Runs commands on a simulated file system whose manifest directory is /d.
class FileCommandsTest : public ::testing::Test {
 protected:
  FileCommandsTest() {
    for (const char* directory : {"/a", "/b", "/d"}) EXPECT_TRUE(files_.CreateDirectories(directory).ok());
  }

  static std::string Topic(const std::string& name) {
    return "apiVersion: dohle.dev/v1alpha1\nkind: Topic\nmetadata: {name: " + name +
           "}\nspec: {cluster: c}\n";
  }
  void Write(const std::string& path, const std::string& text) {
    ASSERT_TRUE(files_.WriteFileAtomically(path, text).ok());
  }
  // Returns the output of the command, or "REFUSED " and the error message.
  static std::string Outcome(const StatusOr<std::string>& result) {
    return result.ok() ? *result : "REFUSED " + std::string(Message(result.status()));
  }
  std::string Apply(const std::string& file) { return Outcome(ApplyLocalManifest(files_, "/d", file)); }
  std::string Delete(const std::string& name) {
    return Outcome(DeleteLocalResource(node_.env(), "/d", k8s::Json(), *local::FindKind(k8s::kTopics), name));
  }
  // Returns "NAMESPACE/NAME=UID " for each deletion that has been requested since the last call.
  std::string Requested() {
    std::string text;
    for (const local::DeletionRequest& request : local::TakeDeletionRequests(node_.env(), "/d"))
      text += request.name.ns + "/" + request.name.name + "=" + request.uid + " ";
    return text;
  }
  std::string There() { return files_.ReadFileToString("/d/topics.yaml").value_or("NOTHING"); }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("node");
  env::FileSystem& files_ = node_.env().file_system;
};

TEST_F(FileCommandsTest, ApplyDeletesNothing) {
  const std::string first = Topic("a") + "---\n" + Topic("b");
  Write("/a/topics.yaml", first);
  Write("/b/topics.yaml", Topic("b") + "---\n" + Topic("c"));
  EXPECT_THAT(Apply("/a/topics.yaml"), HasSubstr("Copied 2 resources to /d/topics.yaml"));
  EXPECT_THAT(Apply("/b/topics.yaml"),
              HasSubstr("REFUSED /d/topics.yaml describes Topic a, which /b/topics.yaml does not"));
  EXPECT_EQ(There(), first);
  Write("/b/topics.yaml", first + "---\n" + Topic("c"));
  EXPECT_THAT(Apply("/b/topics.yaml"), HasSubstr("3 resources"));
  EXPECT_THAT(Apply("/d/topics.yaml"), HasSubstr("3 resources"));
}

TEST_F(FileCommandsTest, ApplyRejectsInvalidSpec) {
  Write("/a/topics.yaml",
        "apiVersion: dohle.dev/v1alpha1\nkind: Topic\nmetadata: {name: a}\nspec:\n  cluster: c\n  partitons: "
        "5\n");
  const std::string said = Apply("/a/topics.yaml");
  EXPECT_THAT(said,
              HasSubstr("REFUSED /a/topics.yaml:6: spec.partitons: unknown field, did you mean partitions?"));
  EXPECT_EQ(There(), "NOTHING");
}

TEST_F(FileCommandsTest, ApplyKnowsKafkasNamesForAField) {
  for (const std::string field : {"replicationFactor", "replicationFacter", "replication-factor"}) {
    Write("/a/topics.yaml",
          "apiVersion: dohle.dev/v1alpha1\nkind: Topic\nmetadata: {name: a}\nspec: {cluster: c, " + field +
              ": 3}\n");
    EXPECT_THAT(Apply("/a/topics.yaml"), HasSubstr(field + ": unknown field, did you mean replicas?"));
  }
}

TEST_F(FileCommandsTest, ApplyReplacesNoFileThatCannotBeRead) {
  Write("/b/topics.yaml", Topic("a"));
  EXPECT_THAT(Apply("/b/topics.yaml"), HasSubstr("Copied 1 resource to"));
  Write("/d/topics.yaml", Topic("a") + "---\nkind: [");
  EXPECT_THAT(Apply("/b/topics.yaml"), HasSubstr("correct or remove that file first"));
}

TEST_F(FileCommandsTest, DeleteRemovesAFileThatItEmpties) {
  Write("/a/topics.yaml", "# Ours.\n---\n" + Topic("a") + "---\n" + Topic("b"));
  EXPECT_THAT(Apply("/a/topics.yaml"), HasSubstr("2 resources"));
  EXPECT_EQ(Delete("a"), "Updated /d/topics.yaml.\nTopic a will be deleted when the operator starts.\n");
  EXPECT_EQ(There(), "# Ours.\n---\n" + Topic("b"));
  EXPECT_EQ(Requested(), "default/a= ");
  EXPECT_THAT(Delete("b"), HasSubstr("Removed /d/topics.yaml, which described nothing else."));
  EXPECT_EQ(There(), "NOTHING");
  EXPECT_EQ(Requested(), "default/b= ");
}

TEST_F(FileCommandsTest, DeleteLeavesTheOtherDocumentsAsTheyAre) {
  const std::string sections[] = {"# First.\n" + Topic("a"), "--- # Second.\r\n" + Topic("b"),
                                  "---\nkind: [\n", "---\n" + Topic("c") + "# The end."};
  const std::string whole = sections[0] + sections[1] + sections[2] + sections[3];
  for (const auto& [name, index] : {std::pair("a", 0), std::pair("b", 1), std::pair("c", 3)}) {
    Write("/d/topics.yaml", whole);
    EXPECT_THAT(Delete(name), HasSubstr("will be deleted"));
    EXPECT_EQ(There(), std::string(whole).erase(whole.find(sections[index]), sections[index].size()));
  }
}

TEST_F(FileCommandsTest, DeleteDistinguishesNamespaces) {
  Write("/d/topics.yaml", Topic("a, namespace: shop"));
  EXPECT_THAT(Delete("a"), HasSubstr("REFUSED No file in /d describes the Topic a"));
  EXPECT_EQ(Requested(), "");
  EXPECT_THAT(Delete("shop/a"), HasSubstr("Topic shop/a will be deleted"));
  EXPECT_EQ(Requested(), "shop/a= ");
}

TEST_F(FileCommandsTest, DeleteDoesNotCutAListApart) {
  const std::string list =
      "apiVersion: dohle.dev/v1alpha1\nkind: TopicList\nitems:\n- {metadata: {name: a}, spec: {cluster: c}}\n"
      "- {metadata: {name: b}, spec: {cluster: c}}\n";
  Write("/d/topics.yaml", list);
  EXPECT_THAT(Delete("a"), HasSubstr("REFUSED /d/topics.yaml:4: The resource cannot be removed"));
  EXPECT_EQ(There(), list);
  EXPECT_EQ(Requested(), "");
  EXPECT_THAT(Outcome(DeleteLocalManifest(node_.env(), "/d", k8s::Json(), "/d/topics.yaml")),
              HasSubstr("Removed /d/topics.yaml"));
  EXPECT_EQ(Requested(), "default/a= default/b= ");
}

TEST_F(FileCommandsTest, DeleteHandsOverTheDeletionSettingsOfTheDocument) {
  Write("/d/topics.yaml",
        "apiVersion: dohle.dev/v1alpha1\nkind: Topic\nmetadata: {name: a}\nspec: {cluster: c, "
        "deletionPolicy: Retain}\n");
  EXPECT_THAT(Delete("a"), HasSubstr("will be deleted"));
  const std::vector<local::DeletionRequest> requests = local::TakeDeletionRequests(node_.env(), "/d");
  ASSERT_EQ(requests.size(), 1);
  EXPECT_EQ(requests[0].settings_patch,
            R"({"spec":{"deletionGracePeriodSeconds":null,"deletionPolicy":"Retain"}})");
}

TEST_F(FileCommandsTest, DeleteHandsOverTheDeletionPolicyOfACluster) {
  Write("/d/cluster.yaml",
        "apiVersion: dohle.dev/v1alpha1\nkind: Cluster\nmetadata: {name: c}\n"
        "spec: {storage: {deletionPolicy: Retain}}\n");
  EXPECT_THAT(
      Outcome(DeleteLocalResource(node_.env(), "/d", k8s::Json(), *local::FindKind(k8s::kClusters), "c")),
      HasSubstr("will be deleted"));
  const std::vector<local::DeletionRequest> requests = local::TakeDeletionRequests(node_.env(), "/d");
  ASSERT_EQ(requests.size(), 1);
  EXPECT_EQ(requests[0].settings_patch, R"({"spec":{"storage":{"deletionPolicy":"Retain"}}})");
}

TEST_F(FileCommandsTest, DeleteRefusesIfAMistakeMayHideThePolicy) {
  const k8s::Json stored = k8s::ReadJson(R"([{"apiVersion": "dohle.dev/v1alpha1", "kind": "Topic",
      "metadata": {"name": "a", "namespace": "default", "uid": "u"}}])");
  for (const char* line :
       {"  deletionPolcy: Retain\n", "  deletionPolicy: Retian\n", "   deletionPolicy: Retain\n"}) {
    const std::string text =
        std::string(
            "apiVersion: dohle.dev/v1alpha1\nkind: Topic\nmetadata: {name: a}\nspec:\n  cluster: c\n") +
        line;
    Write("/d/topics.yaml", text);
    EXPECT_THAT(Outcome(DeleteLocalResource(node_.env(), "/d", stored, *local::FindKind(k8s::kTopics), "a")),
                HasSubstr("REFUSED /d/topics.yaml:6: "));
    EXPECT_EQ(There(), text);
    EXPECT_EQ(Requested(), "");
  }
}

TEST_F(FileCommandsTest, DeleteFindsAResourceWithoutAManifest) {
  const k8s::Json stored = k8s::ReadJson(R"([{"apiVersion": "dohle.dev/v1alpha1", "kind": "Topic",
      "metadata": {"name": "a", "namespace": "default", "uid": "u"}}])");
  const local::Kind& topics = *local::FindKind(k8s::kTopics);
  EXPECT_EQ(DeleteLocalResource(node_.env(), "/d", stored, topics, "b").status().code(),
            StatusCode::kNotFound);
  EXPECT_EQ(DeleteLocalResource(node_.env(), "/d", stored, topics, "a").value_or(""),
            "Topic a will be deleted.\n");
  EXPECT_EQ(Requested(), "default/a=u ");
}

}  // namespace
}  // namespace dohle::plugin
