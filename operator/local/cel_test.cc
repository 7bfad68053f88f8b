#include "operator/local/cel.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace dohle::local {
namespace {

using k8s::Json;
using ::testing::HasSubstr;

const Json kSelf = k8s::ReadJson(R"({
  "n": 3, "x": 1.5, "name": "kafka-1", "tags": ["a", "b"], "none": null, "on": true,
  "volumes": [{"name": "data", "size": 1}, {"name": "logs", "size": 2}],
  "config": {"log.dirs": "/x", "a": "1"}})");
const Json kOld = k8s::ReadJson(R"({"n": 2, "volumes": [{"name": "data"}]})");

std::string Result(const std::string& text) {
  const StatusOr<CelProgram> program = CelProgram::Parse(text);
  if (!program.ok()) return "parse: " + std::string(Message(program.status()));
  const StatusOr<bool> value = program->Evaluate(kSelf, &kOld);
  return value.ok() ? fmt::format("{}", *value) : std::string(Message(value.status()));
}

TEST(Cel, Computes) {
  const std::pair<const char*, const char*> cases[] = {
      {"self.n % 2 == 1", "true"},
      {"true || true && false", "true"},
      {"(true || true) && false", "false"},
      {"type(self.n) in [type(0)] && isQuantity('1Gi') && !isQuantity(self.name)", "true"},
      {"self.x > 1 && self.n >= 3 && self.n <= 3", "true"},
      {"self.name == 'kafka-1' ? self.n < 3 : true", "false"},
      {"'a' in self.tags && !('c' in self.tags)", "true"},
      {"'log.dirs' in self.config && !('b' in self.config)", "true"},
      {"has(self.n) && !has(self.missing)", "true"},
      {"size(self.tags) == 2 && self.name.size() == 7", "true"},
      {"size('täg') == 3", "true"},
      {"self.name.matches('^[a-z]+-[0-9]$')", "true"},
      {"self.name.matches('^\\\\w+-\\\\d$')", "true"},
      {"self.name.matches('^\\\\w+$')", "false"},
      {"self.name.startsWith('kafka') && !self.name.startsWith('1')", "true"},
      {"self.volumes.all(v, v.size > 0)", "true"},
      {"self.volumes.exists(v, v.name == 'logs')", "true"},
      {"self.volumes.exists_one(v, v.size > 0)", "false"},
      {"oldSelf.volumes.all(o, self.volumes.exists(v, v.name == o.name))", "true"},
      {"self.config.all(k, k != 'b')", "true"},
      {"['a', 'b'].all(k, !(k in self.tags))", "false"},
      {"'1' == 1", "false"},
      {"!self.on || self.n > oldSelf.n", "true"},
  };
  for (const auto& [text, expected] : cases) EXPECT_EQ(Result(text), expected) << text;
}

TEST(Cel, ExplainsEvaluationErrors) {
  const std::pair<const char*, const char*> cases[] = {
      {"self.missing > 1", "no such key: missing"},
      {"self.name > 1", "no such overload: >"},
      {"self.n % 0", "the divisor is not positive"},
      {"self.n", "not a boolean"},
      {"size(self.n)", "no such overload: size"},
      {"self.n && true", "no such overload: &&"},
      {"self.volumes.all(v, v.missing == 1)", "no such key: missing"},
      {"self.name.matches('(')", "not a regular expression"},
  };
  for (const auto& [text, expected] : cases) EXPECT_THAT(Result(text), HasSubstr(expected)) << text;
}

TEST(Cel, AnErrorCountsOnlyIfTheOtherSideDoesNotDecide) {
  EXPECT_EQ(Result("self.missing == 1 || true"), "true");
  EXPECT_EQ(Result("self.missing == 1 && false"), "false");
  EXPECT_EQ(Result("self.volumes.exists(v, v.missing == 1 || v.name == 'logs')"), "true");
  EXPECT_THAT(Result("self.missing == 1 && true"), HasSubstr("no such key"));
}

TEST(Cel, RejectsUnsupportedSyntax) {
  for (const char* bad : {"",
                          "self.",
                          "self.n +",
                          "(self.n",
                          "'open",
                          "self.n self",
                          "{'a': 1}",
                          "has(self)",
                          "[1, 2",
                          "1a",
                          "self.all(1, true)",
                          "'\\z'",
                          "a ? b",
                          "#",
                          "self.matches('(')",
                          "self.all(x)",
                          "1 + 1 == 2",
                          "self.x > 1.5",
                          "self.tags[0]",
                          "'a' inself.tags",
                          "self.name.matches(self.name)"}) {
    EXPECT_THAT(Result(bad), HasSubstr("parse: ")) << bad;
  }
}

TEST(Cel, RejectsUnsupportedNamesInBranchesThatAreNeverEvaluated) {
  const std::pair<const char*, const char*> cases[] = {
      {"true || self.name.endsWith('1')", "unsupported function or arguments: endsWith()"},
      {"true || self.name.size(1) > 0", "unsupported function or arguments: size()"},
      {"true || self.tags.map(t, t) == []", "undeclared reference to 't'"},
      {"true || type(self) == int", "undeclared reference to 'int'"},
      {"true || t.all(t, true)", "undeclared reference to 't'"},
      {"self.tags.all(t, true) || t", "undeclared reference to 't'"},
  };
  for (const auto& [text, expected] : cases)
    EXPECT_THAT(Result(text), testing::AllOf(HasSubstr("parse: "), HasSubstr(expected))) << text;
}

TEST(Cel, IsBounded) {
  EXPECT_THAT(Result(std::string(500, '(') + "1" + std::string(500, ')')), HasSubstr("nested too deeply"));
  EXPECT_THAT(Result(std::string(20000, ' ') + "1"), HasSubstr("at most"));
  std::string chain = "1";
  for (int i = 0; i < 200; ++i) chain += " % 1";
  EXPECT_THAT(Result(chain), HasSubstr("too many operators"));
  EXPECT_THAT(Result(std::string(200, '!') + "true"), HasSubstr("nested too deeply"));
  std::string list = "[0";
  for (int i = 1; i < 200; ++i) list += "," + std::to_string(i);
  list += "]";
  EXPECT_THAT(Result(list + ".all(a, " + list + ".all(b, " + list + ".all(c, c >= 0)))"),
              HasSubstr("too many steps"));
}

TEST(Cel, DetectsTransitionRules) {
  EXPECT_TRUE(CelProgram::Parse("self >= oldSelf")->uses_old_self());
  EXPECT_FALSE(CelProgram::Parse("self >= 1 && 'oldSelf' != ''")->uses_old_self());
}

}  // namespace
}  // namespace dohle::local
