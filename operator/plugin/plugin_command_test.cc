#include "operator/plugin/plugin_command.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::plugin {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Action = PluginCommand::Action;

StatusOr<PluginCommand> Parse(std::vector<const char*> arguments) { return ParsePluginCommand(arguments); }

std::string ErrorOf(std::vector<const char*> arguments) {
  const auto command = Parse(std::move(arguments));
  return command.ok() ? "no error" : std::string(Message(command.status()));
}

TEST(PluginCommandTest, OpensAWindowForAnHourByDefault) {
  EXPECT_EQ(Parse({"open-window", "main"})->window_length, absl::Hours(1));
  EXPECT_EQ(Parse({"open-window", "main", "1h30m"})->window_length, absl::Minutes(90));
  EXPECT_THAT(ErrorOf({"open-window", "main", "30"}), HasSubstr("such as 30m or 2h"));
  EXPECT_THAT(ErrorOf({"open-window", "main", "inf"}), HasSubstr("at most 168h"));
}

TEST(PluginCommandTest, AcceptsFlagsInAnyPosition) {
  const auto command = Parse({"-n", "kafka", "fence", "main", "--context=c", "0", "2", "--kubeconfig", "/k"});
  ASSERT_TRUE(command.ok()) << command.status();
  EXPECT_EQ(command->action, Action::kFence);
  EXPECT_EQ(command->cluster, "main");
  EXPECT_THAT(command->brokers, ElementsAre("0", "2"));
  EXPECT_EQ(command->ns, "kafka");
  EXPECT_EQ(command->context, "c");
  EXPECT_EQ(command->kubeconfig, "/k");
}

TEST(PluginCommandTest, ParsesArgumentsOfEachCommand) {
  EXPECT_THAT(Parse({"fence", "main", "all"})->brokers, ElementsAre("*"));
  EXPECT_EQ(Parse({"approve", "main", "3f"})->plan_id, "3f");
  EXPECT_TRUE(Parse({"logs", "main", "1", "-f"})->follow);
  EXPECT_EQ(Parse({"status", "status", "-n=kafka"})->ns, "kafka");
  EXPECT_TRUE(Parse({"-n", "logs", "status", "main", "-w"})->watch);
  EXPECT_THAT(Parse({"import", "-f", "a", "-f", "-"})->files, ElementsAre("a", "-"));
  EXPECT_EQ(Parse({"import", "old", "--name", "new"})->new_name, "new");
  EXPECT_EQ(ErrorOf({"roll", "main", "--watch"}), "unknown flag --watch; see kubectl dohle --help");
  EXPECT_EQ(Parse({})->action, Action::kHelp);
  EXPECT_EQ(Parse({"status", "main", "-h"})->action, Action::kHelp);
  EXPECT_EQ(Parse({"--version"})->action, Action::kVersion);
}

TEST(PluginCommandTest, ExplainsUsageErrors) {
  EXPECT_THAT(ErrorOf({"import", "strimzi.yaml"}), HasSubstr("use -f strimzi.yaml"));
  EXPECT_EQ(ErrorOf({"stat", "main"}), "unknown command stat; see kubectl dohle --help");
  EXPECT_EQ(ErrorOf({"status"}), "usage: kubectl dohle status CLUSTER [--watch]");
  EXPECT_EQ(ErrorOf({"status", "main", "0"}), "usage: kubectl dohle status CLUSTER [--watch]");
  EXPECT_EQ(ErrorOf({"fence", "main"}), "usage: kubectl dohle fence CLUSTER BROKER... (or all)");
  EXPECT_EQ(ErrorOf({"fence", "main", "main-broker-0"}),
            "expected a broker id such as 0 or 1, not \"main-broker-0\"");
  EXPECT_EQ(ErrorOf({"logs", "main", "0", "1"}), "usage: kubectl dohle logs CLUSTER [BROKER] [--follow]");
  EXPECT_EQ(ErrorOf({"status", "main", "-n"}), "-n needs a value; see kubectl dohle --help");
  EXPECT_EQ(ErrorOf({"status", "main", "--nope"}), "unknown flag --nope; see kubectl dohle --help");
  for (const char* verb :
       {"status", "plan", "approve", "roll", "fence", "unfence", "hibernate", "wake", "logs", "report"}) {
    EXPECT_THAT(PluginHelpText(), HasSubstr(std::string("kubectl dohle ") + verb + " CLUSTER"));
  }
}

}  // namespace
}  // namespace dohle::plugin
