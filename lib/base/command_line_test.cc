#include "lib/base/command_line.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class ParseArgumentsTest : public ::testing::Test {
 protected:
  StatusOr<Arguments> Run(std::vector<const char*> arguments) {
    return Parse(
        "tool", arguments,
        {{"-n,--name", &name_}, {"--file", &file_}, {"--set", &settings_}, {"-f,--follow", &follow_}});
  }
  std::string Error(std::vector<const char*> arguments) {
    const Status status = Run(std::move(arguments)).status();
    EXPECT_EQ(status.code(), StatusCode::kInvalidArgument);
    return std::string(Message(status));
  }

  std::string name_ = "default";
  std::optional<std::string> file_;
  std::vector<std::string> settings_;
  bool follow_ = false;
};

TEST_F(ParseArgumentsTest, KeepsDefaultsWithoutArguments) {
  EXPECT_THAT(Run({}).value().words, ElementsAre());
  EXPECT_EQ(name_, "default");
  EXPECT_EQ(file_, std::nullopt);
  EXPECT_FALSE(follow_);
}

TEST_F(ParseArgumentsTest, SeparatesOptionsFromWords) {
  EXPECT_THAT(Run({"a", "--set", "x=1", "b", "-f", "", "--set=y=2", "[c,d]", "++", "e=f"}).value().words,
              ElementsAre("a", "b", "", "[c,d]", "++", "e=f"));
  EXPECT_THAT(settings_, ElementsAre("x=1", "y=2"));
  EXPECT_TRUE(follow_);
}

TEST_F(ParseArgumentsTest, RepeatedOptionKeepsLastValue) {
  ASSERT_TRUE(Run({"-n", "a", "-f", "--name=b", "-f", "-n=c"}).ok());
  EXPECT_EQ(name_, "c");
  EXPECT_TRUE(follow_);
}

TEST_F(ParseArgumentsTest, EmptyValueDoesNotConsumeNextArgument) {
  EXPECT_THAT(Run({"--name=", "a", "--file", "", "b"}).value().words, ElementsAre("a", "b"));
  EXPECT_EQ(name_, "");
  EXPECT_EQ(file_, "");
}

TEST_F(ParseArgumentsTest, ValuesAreNotInterpreted) {
  for (const char* value : {"--help", "-f", "--name=", "--", "-1", "[a,b]", "{}", "%%", " a ", "\"a\""}) {
    settings_.clear();
    const auto parsed = Run({"--name", value, "--set", value, "word"});
    ASSERT_TRUE(parsed.ok()) << parsed.status();
    EXPECT_THAT(parsed->words, ElementsAre("word"));
    EXPECT_EQ(name_, value);
    EXPECT_THAT(settings_, ElementsAre(value));
  }
}

TEST_F(ParseArgumentsTest, FirstOfHelpAndVersionTakesPrecedence) {
  const Arguments help = Run({"a", "-h", "--version", "-h", "--nonsense", "--name"}).value();
  EXPECT_TRUE(help.help && !help.version);
  const Arguments version = Run({"--version", "--help"}).value();
  EXPECT_TRUE(version.version && !version.help);
}

TEST_F(ParseArgumentsTest, ExplainsMistakes) {
  EXPECT_EQ(Error({"a", "-n"}), "-n needs a value; see tool --help");
  EXPECT_EQ(Error({"--nam", "a"}), "unknown flag --nam; see tool --help");
  EXPECT_EQ(Error({"-1"}), "unknown flag -1; see tool --help");
  EXPECT_EQ(Error({"--", "a"}), "unknown flag --; see tool --help");
  EXPECT_THAT(Error({"--follow=maybe"}), HasSubstr("--follow"));
}

TEST(FindCommandTest, ChecksNameAndNumberOfArguments) {
  constexpr Command<int> kCommands[] = {{"stop", 1, 0, 0, "[flags]"}, {"get", 2, 1, 2, "KIND [NAME]"}};
  EXPECT_EQ(FindCommand("tool", kCommands, {"stop"}).value(), 1);
  EXPECT_EQ(FindCommand("tool", kCommands, {"get", "a", "b"}).value(), 2);
  EXPECT_EQ(Message(FindCommand("tool", kCommands, {"get"}).status()), "usage: tool get KIND [NAME]");
  EXPECT_FALSE(FindCommand("tool", kCommands, {"get", "a", "b", "c"}).ok());
  EXPECT_EQ(Message(FindCommand("tool", kCommands, {"go"}).status()), "unknown command go; see tool --help");
}

}  // namespace
}  // namespace dohle::cli
