#include "broker/migrate/checks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::migrate {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class ChecksTest : public ::testing::Test {
 protected:
  // Describes three nodes of Apache Kafka 4.4.0 with default settings.
  ChecksTest() {
    inventory_.features = {{"metadata.version", 33}, {"eligible.leader.replicas.version", 1},
                           {"group.version", 1},     {"share.version", 2},
                           {"streams.version", 1},   {"transaction.version", 2}};
    inventory_.max_metadata_version = 33;
    inventory_.group_types = {{"old", "classic"}, {"new", "consumer"}, {"jobs", "share"}, {"app", "streams"}};
    inventory_.cluster_defaults = {{"min.insync.replicas", "1"}};
    for (const int32_t id : {1, 2, 3}) {
      Node(id).file = {{"node.id", std::to_string(id)},
                       {"process.roles", "broker"},
                       {"listeners", "PLAINTEXT://:9092"},
                       {"controller.listener.names", "CONTROLLER"},
                       {"controller.quorum.bootstrap.servers", "c:9093"},
                       {"num.io.threads", "8"}};
    }
  }

  NodeSettings& Node(int32_t id) { return inventory_.brokers[NodeId(id)]; }
  std::string Report() const { return FormatReport(CheckInventory(inventory_, commands_)); }
  size_t Problems() const { return CountProblems(CheckInventory(inventory_, commands_)); }
  std::vector<std::string> Remedies() const {
    std::vector<std::string> lines;
    for (const Finding& finding : CheckInventory(inventory_, commands_)) {
      if (finding.severity != Finding::Severity::kProblem) continue;
      lines.insert(lines.end(), finding.commands.begin(), finding.commands.end());
    }
    return lines;
  }

  Inventory inventory_;
  Commands commands_{"a:1", ""};
};

TEST_F(ChecksTest, ADefaultClusterHasOnlyNotes) {
  EXPECT_EQ(Problems(), 0u) << Report();
  EXPECT_THAT(Report(), Not(HasSubstr(".version")));
  EXPECT_THAT(Report(), HasSubstr("num.io.threads"));
  EXPECT_THAT(Report(), ::testing::EndsWith("The check found no problem.\n"));
}

TEST_F(ChecksTest, ZooKeeperIsTheOnlyFinding) {
  inventory_.features.clear();
  EXPECT_EQ(CheckInventory(inventory_, commands_).size(), 1u);
  EXPECT_EQ(Problems(), 1u);
}

TEST_F(ChecksTest, FeaturesAreMovedIntoTheSupportedRange) {
  inventory_.features["metadata.version"] = 5;
  inventory_.features["share.version"] = 3;
  inventory_.features["x.version"] = 1;
  EXPECT_THAT(Remedies(), ElementsAre("dohle cluster set-feature --bootstrap-server a:1 metadata.version=7",
                                      "dohle cluster set-feature --bootstrap-server a:1 share.version=2",
                                      "dohle cluster set-feature --bootstrap-server a:1 x.version=0"));
}

TEST_F(ChecksTest, AGroupOfAnUnknownTypeIsAProblem) {
  inventory_.group_types["a'\n    rm -r \\"] = "future";
  EXPECT_EQ(Problems(), 1u);
  EXPECT_THAT(Report(), Not(HasSubstr("\n    rm")));
}

TEST_F(ChecksTest, ANameCannotInjectACommandOrAFlag) {
  commands_.command_config = "my file";
  const std::string start = "dohle topic recall --bootstrap-server a:1 --command-config 'my file' ";
  EXPECT_EQ(commands_.Tool("dohle topic recall", {}, "a'\n    rm -r \\"),
            start + "$'a\\x27\\x0a    rm -r \\x5c'");
  EXPECT_EQ(commands_.Tool("dohle topic recall", {}, "b $(c)"), start + "'b $(c)'");
  EXPECT_EQ(commands_.Tool("dohle topic recall", {}, "--yes"), start + "-- --yes");
}

TEST_F(ChecksTest, NodesWithTheSamePluginShareAFinding) {
  Node(1).file["create.topic.policy.class.name"] = Node(3).file["create.topic.policy.class.name"] = "a.B";
  EXPECT_THAT(Remedies(),
              ElementsAre(R"(sed -i '/^\s*create\.topic\.policy\.class\.name[ =:]/{:a;/\\$/{N;ba};d}')"
                          " server.properties"));
  EXPECT_THAT(CheckInventory(inventory_, commands_)[0].text, HasSubstr("nodes 1, 3."));
}

TEST_F(ChecksTest, AReporterPluginLeadsToTheSettingForClientMetrics) {
  Node(1).file["metric.reporters"] = "org.apache.kafka.common.metrics.JmxReporter";
  EXPECT_THAT(Report(), Not(HasSubstr("dohle.client.metrics.enable")));
  Node(2).file["metric.reporters"] = "org.apache.kafka.common.metrics.JmxReporter, com.example.Otlp";
  inventory_.cluster_defaults["metric.reporters"] = "com.example.Telemetry";
  EXPECT_THAT(Report(), HasSubstr("com.example.Otlp"));
  EXPECT_THAT(Report(), HasSubstr("com.example.Telemetry"));
  EXPECT_THAT(Report(), HasSubstr("dohle.client.metrics.enable=true"));
  EXPECT_EQ(Problems(), 0u) << Report();
}

TEST_F(ChecksTest, AnAuthorizerIsReplacedAndNeverRemoved) {
  Node(1).file["authorizer.class.name"] = "a.B";
  Node(2).file["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
  EXPECT_THAT(Remedies(), ElementsAre(R"(printf '\n%s\n' authorizer.class.name=org.apache.kafka.metadata.)"
                                      "authorizer.StandardAuthorizer >> server.properties"));
}

TEST_F(ChecksTest, OnlyForeignSecurityClassesAreProblems) {
  const std::string handler = "listener.name.x.plain.sasl.server.callback.handler.class";
  Node(1).file[handler] = "org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler";
  Node(1).file["ssl.engine.factory.class"] = "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory";
  EXPECT_EQ(Problems(), 0u) << Report();
  Node(1).file[handler] = Node(1).file["ssl.engine.factory.class"] = "a.B";
  EXPECT_EQ(Remedies().size(), 2u);
}

TEST_F(ChecksTest, HiddenJaasEntriesAreNoProblemButAnUnknownMechanismIs) {
  Node(1).file["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT";
  Node(1).file["listener.name.plaintext.plain.sasl.jaas.config"] = std::nullopt;
  Node(1).file["sasl.enabled.mechanisms"] = "PLAIN,SCRAM-SHA-512,GSSAPI,OAUTHBEARER";
  EXPECT_EQ(Problems(), 0u) << Report();
  Node(1).file["sasl.enabled.mechanisms"] = "AWS_MSK_IAM";
  EXPECT_EQ(Problems(), 1u);
  EXPECT_THAT(Report(), HasSubstr("AWS_MSK_IAM"));
}

TEST_F(ChecksTest, ADynamicPluginIsDeletedWhereItIsSet) {
  Node(2).dynamic["principal.builder.class"] = "a.B";
  EXPECT_THAT(
      Remedies(),
      ElementsAre("dohle cluster config unset --bootstrap-server a:1 --broker 2 principal.builder.class"));
}

TEST_F(ChecksTest, ADynamicListenerThatDohleIgnoresMustAlsoBeInTheFile) {
  Node(2).dynamic["listeners"] = "PLAINTEXT://:9092,SSL://:9094";
  EXPECT_THAT(Remedies(), IsEmpty());
  Node(2).dynamic["listeners"] = "PLAINTEXT://:1";
  EXPECT_THAT(Remedies(), ElementsAre(R"(printf '\n%s\n' listeners=PLAINTEXT://:1 >> server.properties)"));
  Node(2).file["listeners"] = "PLAINTEXT://:1";
  EXPECT_THAT(Remedies(), IsEmpty());
}

TEST_F(ChecksTest, TopicThatDohleHasTieredIsNoProblem) {
  Node(1).file["remote.log.storage.system.enable"] = "true";
  for (auto& [id, node] : inventory_.brokers) node.file["dohle.object.storage.url"] = "s3://acme";
  inventory_.topics = {{"cold", {{"remote.storage.enable", "true"}}}};
  for (const Finding& finding : CheckInventory(inventory_, {}))
    EXPECT_EQ(finding.severity, Finding::Severity::kNote) << finding.text;
}

TEST_F(ChecksTest, TopicsLeaveTieredStorageBeforeTheBrokers) {
  Node(1).file["remote.log.storage.system.enable"] = "true";
  inventory_.topics = {{"cold", {{"remote.storage.enable", "TRUE"}}},
                       {"warm", {{"remote.storage.enable", "false"}}}};
  EXPECT_THAT(Remedies(),
              ElementsAre(HasSubstr("remote.log.delete.on.disable=true cold"), HasSubstr("sed -i")));
}

TEST_F(ChecksTest, OldRecordsOfAnInternalTopicAreNeverDeleted) {
  inventory_.local = LocalNode{.id = NodeId(1)};
  inventory_.local->old_records.push_back({TopicPartition{"__consumer_offsets", PartitionIndex(3)}, 20});
  EXPECT_EQ(Problems(), 1u);
  EXPECT_THAT(Remedies(), IsEmpty());
  inventory_.local->old_records[0].partition.topic = "orders";
  EXPECT_THAT(Remedies(),
              ElementsAre("dohle topic trim --bootstrap-server a:1 --partition 3 --offset 20 orders"));
}

TEST_F(ChecksTest, TheLocalFileReplacesTheSettingsOfTheRunningBroker) {
  Node(1).file["client.quota.callback.class"] = "a.B";
  inventory_.local = LocalNode{.id = NodeId(1)};
  EXPECT_EQ(Problems(), 0u) << Report();
  inventory_.local->start_error = "The key store is missing.";
  EXPECT_EQ(Problems(), 1u);
}

}  // namespace
}  // namespace dohle::migrate
