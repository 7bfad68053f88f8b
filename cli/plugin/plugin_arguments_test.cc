#include "cli/plugin/plugin_arguments.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::plugin {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Action = PluginCommand::Action;

std::string ErrorOf(Action action, const cli::Invocation& invocation) {
  return std::string(Message(ReadPluginCommand(action, invocation).status()));
}

TEST(PluginArgumentsTest, OpensAWindowForAnHourByDefault) {
  EXPECT_EQ(ReadPluginCommand(Action::kOpenWindow, {{"main"}, {}})->window_length, absl::Hours(1));
  EXPECT_EQ(ReadPluginCommand(Action::kOpenWindow, {{"main", "1h30m"}, {}})->window_length,
            absl::Minutes(90));
  EXPECT_THAT(ErrorOf(Action::kOpenWindow, {{"main", "30"}, {}}), HasSubstr("such as 30m or 2h"));
  EXPECT_THAT(ErrorOf(Action::kOpenWindow, {{"main", "inf"}, {}}), HasSubstr("at most 168h"));
}

TEST(PluginArgumentsTest, ReadsBrokersAndPlans) {
  EXPECT_THAT(ReadPluginCommand(Action::kStop, {{"main", "0", "2"}, {}})->brokers, ElementsAre("0", "2"));
  EXPECT_TRUE(ReadPluginCommand(Action::kRestart, {{"main", "all"}, {}})->all);
  EXPECT_THAT(ErrorOf(Action::kReplaceVolumes, {{"main", "all"}, {}}), HasSubstr("expected a broker id"));
  EXPECT_EQ(ReadPluginCommand(Action::kApprove, {{"main", "3f"}, {}})->plan_id, "3f");
}

TEST(PluginArgumentsTest, AcceptsABrokerWithoutItsCluster) {
  for (const Action action : {Action::kLogs, Action::kRestart, Action::kStop, Action::kReplaceVolumes}) {
    const StatusOr<PluginCommand> command = ReadPluginCommand(action, {{"2"}, {}});
    EXPECT_EQ(command->cluster, "");
    EXPECT_THAT(command->brokers, ElementsAre("2"));
  }
  EXPECT_THAT(ReadPluginCommand(Action::kStart, {{"0", "2"}, {}})->brokers, ElementsAre("0", "2"));
  EXPECT_EQ(ReadPluginCommand(Action::kRestart, {{"all"}, {{"--cluster", {"other"}}}})->cluster, "other");
  EXPECT_EQ(ReadPluginCommand(Action::kStop, {{"all", "all"}, {}})->cluster, "all");
  EXPECT_THAT(ErrorOf(Action::kStop, {{"all"}, {}}), HasSubstr("Use `stop CLUSTER all`"));
  EXPECT_THAT(ErrorOf(Action::kRestart, {{"main"}, {}}), HasSubstr("expected a broker id"));
  EXPECT_THAT(ErrorOf(Action::kRestart, {{"0", "1"}, {}}), HasSubstr("only one broker id"));
}

TEST(PluginArgumentsTest, LogsAcceptsTheNameOfAPod) {
  const PluginCommand command =
      ReadPluginCommand(Action::kLogs, {{"a-broker-b-controller-1000"}, {}}).value();
  EXPECT_EQ(command.cluster, "a-broker-b");
  EXPECT_THAT(command.brokers, ElementsAre("1000"));
  EXPECT_EQ(ReadPluginCommand(Action::kLogs, {{"a-broker-1", "2"}, {}})->cluster, "a-broker-1");
}

TEST(PluginArgumentsTest, ExplainsUsageErrors) {
  EXPECT_THAT(ErrorOf(Action::kImport, {{"strimzi.yaml"}, {}}), HasSubstr("use -f strimzi.yaml"));
  EXPECT_THAT(ErrorOf(Action::kStop, {{"main", "main-broker-0"}, {}}), HasSubstr("expected a broker id"));
  EXPECT_THAT(ErrorOf(Action::kRestart, {{"main", "all"}, {{"--cluster", {"other"}}}}),
              HasSubstr("applies only"));
}

}  // namespace
}  // namespace dohle::plugin
