#include "broker/server/config/config_sources.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_split.h"

namespace dohle::server {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST(ConfigSources, LaterSourcesOverrideEarlierOnes) {
  const auto loaded =
      LoadConfigSources({"f",
                         "\xef\xbb\xbflog.retention.ms=-1\nnum.partitions=2\nbroker.rack=file\n",
                         {{"num.partitions", "3", "A"}, {"broker.rack", "variable", "B"}},
                         {{"broker.rack", "option"}}});
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_EQ(loaded->config.topic_defaults.retention_ms, -1);
  EXPECT_EQ(loaded->config.num_partitions, 3);
  EXPECT_EQ(loaded->config.rack, "option");
  EXPECT_THAT(loaded->warnings, ElementsAre());
}

TEST(ConfigSources, ReportsAllMistakesWithTheirPlaces) {
  const auto loaded = LoadConfigSources(
      {"f",
       "# A comment.\n"
       "num.partitions=\\\n  many\n"
       "log.retention.hour=1\n"
       "broker.rack=\\u12\n"
       "replica.lag.time.max.ms=1\n"
       "listeners=PLAINTEXT://:port\n",
       {{"log.cleanup.policy", "compacted", "environment variable KAFKA_LOG_CLEANUP_POLICY"}},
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
