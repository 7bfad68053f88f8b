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

TEST(ConfigSources, DoesNotRepeatLinesThatMayBeSecret) {
  const auto loaded = LoadConfigSources({"f",
                                         "ssl.keystore.key=-----BEGIN PRIVATE KEY-----\n"
                                         "MIIEvQIBADANBgkqhkiG9w0BAQEFAASC/secret+1\n"
                                         "secret==\n"
                                         "secret=${other:value}\n"
                                         "-----END PRIVATE KEY-----\n"
                                         "my.plugin.setting=1\n"
                                         "eyJhbGciOiJIUzI1NiJ9.secret.dBjftJeZ4CVP==\n"
                                         "my.secret.password\n"
                                         "logdirs=/data\n"
                                         "  user_secret=\"word\";\n"});
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  std::vector<std::string> warnings = loaded->warnings;
  std::erase_if(warnings, [](const std::string& text) { return text.starts_with("f, line 1:"); });
  EXPECT_THAT(warnings, ElementsAre(StartsWith("f, lines 2 to 5: This text is ignored"),
                                    StartsWith("f, line 6: my.plugin.setting is ignored"),
                                    StartsWith("f, lines 7 to 8: This text is ignored"),
                                    HasSubstr("Did you mean log.dirs?"),
                                    StartsWith("f, line 10: This text is ignored")));
  for (const auto& [key, value] : loaded->static_values)
    EXPECT_THAT(key, ::testing::Not(HasSubstr("secret")));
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
