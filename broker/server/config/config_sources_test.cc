#include "broker/server/config/config_sources.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_split.h"

namespace dohle::server {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;
using ::testing::StartsWith;

ConfigMap FromEnvironment(const Environment& environment, const ConfigMap& file = {}) {
  ConfigMap values;
  for (const EnvironmentSetting& setting : SettingsFromEnvironment(environment, file))
    values[setting.key] = setting.value;
  return values;
}

TEST(KafkaEnvironment, TranslatesUnderscores) {
  EXPECT_THAT(FromEnvironment({{"KAFKA_A_B__C___D", "1"}, {"PATH", "/"}, {"KAFKA_METRICS_PORT", "2"}}),
              ElementsAre(Pair("a.b_c-d", "1"), Pair("metrics.port", "2")));
}

TEST(KafkaEnvironment, SkipsTheVariablesOfJavaAndKubernetes) {
  Environment environment = {{"KAFKA_HEAP_OPTS", "-Xmx1g"}, {"KAFKA_LOG4J_ROOT_LOGLEVEL", "WARN"}};
  for (const std::string service : {"KAFKA", "KAFKA_METRICS", "KAFKA_0_EXTERNAL"}) {
    environment[service + "_PORT"] = "tcp://192.0.2.1:9092";
    for (const char* suffix :
         {"_SERVICE_HOST", "_SERVICE_PORT", "_SERVICE_PORT_TCP_CLIENTS", "_PORT_9092_TCP",
          "_PORT_9092_TCP_ADDR", "_PORT_9092_TCP_PORT", "_PORT_53_UDP_PROTO"}) {
      environment[service + suffix] = "x";
    }
  }
  EXPECT_THAT(FromEnvironment(environment), ElementsAre());
}

TEST(KafkaEnvironment, DerivesTheListenersExceptForAController) {
  const Environment environment = {{"KAFKA_ADVERTISED_LISTENERS", "A://host:1,B://[::1]:2"}};
  EXPECT_EQ(FromEnvironment(environment, {{"listeners", "A://:9"}}).at("listeners"),
            "A://0.0.0.0:1,B://0.0.0.0:2");
  EXPECT_FALSE(
      FromEnvironment(environment, {{"listeners", "A://:9,C://:8"}, {"controller.listener.names", "C"}})
          .contains("listeners"));
}

TEST(KafkaEnvironment, ChoosesTheClusterId) {
  EXPECT_THAT(FromEnvironment({{"CLUSTER_ID", "a"}}), ElementsAre(Pair("dohle.cluster.id", "a")));
  EXPECT_THAT(FromEnvironment({{"CLUSTER_ID", "a"}}, {{"dohle.cluster.id", "b"}}), ElementsAre());
  EXPECT_EQ(FromEnvironment({{"KAFKA_PROCESS_ROLES", "broker"}}).at("dohle.cluster.id"),
            "5L6g3nShT-eMCtK--X86sw");
}

TEST(ConfigSources, LaterSourcesOverrideEarlierOnes) {
  const auto loaded =
      LoadConfigSources({"f",
                         "\xef\xbb\xbflog.retention.ms=-1\nnum.partitions=2\nbroker.rack=file\n",
                         {{"KAFKA_NUM_PARTITIONS", "3"}, {"KAFKA_BROKER_RACK", "variable"}},
                         {{"broker.rack", "option"}}});
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_EQ(loaded->config.topic_defaults.retention_ms, -1);
  EXPECT_EQ(loaded->config.num_partitions, 3);
  EXPECT_EQ(loaded->config.rack, "option");
  EXPECT_THAT(loaded->warnings, ElementsAre());
}

TEST(ConfigSources, ReportsAllMistakesWithTheirPlaces) {
  const auto loaded = LoadConfigSources({"f",
                                         "# A comment.\n"
                                         "num.partitions=\\\n  many\n"
                                         "log.retention.hour=1\n"
                                         "broker.rack=\\u12\n"
                                         "replica.lag.time.max.ms=1\n"
                                         "listeners=PLAINTEXT://:port\n",
                                         {{"KAFKA_LOG_CLEANUP_POLICY", "compacted"}},
                                         {{"metrics.port", "70000"}}});
  const std::vector<std::string> lines = absl::StrSplit(std::string(Message(loaded.status())), "\n  ");
  EXPECT_THAT(
      lines,
      ElementsAre("The configuration has 7 problems:", StartsWith("f, line 2: Invalid value many"),
                  AllOf(StartsWith("f, line 4: "), HasSubstr("Did you mean log.retention.hours?")),
                  StartsWith("f, line 5: malformed"), StartsWith("f, line 6: requirement failed"),
                  StartsWith("f, line 7: Invalid value PLAINTEXT"), StartsWith("--override metrics.port: "),
                  StartsWith("environment variable KAFKA_LOG_CLEANUP_POLICY: ")));
}

TEST(ConfigSources, DoesNotReportTheConsequencesOfAMistake) {
  const auto loaded = LoadConfigSources({"f",
                                         "node.id=two\ncontroller.quorum.voters=2@h:1\ncontroller.listener."
                                         "names=C\nlisteners=PLAINTEXT://:2,C://:1",
                                         {},
                                         {}});
  EXPECT_EQ(Message(loaded.status()),
            "f, line 1: Invalid value two for configuration node.id: Not a number of type INT");
}

TEST(ConfigSources, ReportsSettingsWithoutEffect) {
  const auto loaded = LoadConfigSources(
      {"f",
       "log.retention.ms=-1\nnum.io.threads=8\nlog.retention.ms=5\nleader.replication.throttled.rate=1",
       {},
       {}});
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_THAT(loaded->warnings,
              ElementsAre(StartsWith("f, line 1: This value of log.retention.ms is ignored"),
                          StartsWith("f, line 2: num.io.threads is ignored"),
                          HasSubstr("can only be set dynamically")));
}

}  // namespace
}  // namespace dohle::server
