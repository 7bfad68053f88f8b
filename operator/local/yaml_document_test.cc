#include "operator/local/yaml_document.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace dohle::local {
namespace {

using k8s::Json;
using ::testing::HasSubstr;

Json Value(const std::string& text) {
  std::vector<YamlDocument> documents;
  std::vector<YamlError> errors;
  ParseYaml("v: " + text + "\n", &documents, &errors);
  if (!errors.empty()) return "fault: " + errors[0].message;
  return (*documents.at(0).value)["v"];
}

// Returns the documents of a file as JSON, followed by the lines of their warnings and of the file's faults.
std::string Parsed(std::string_view text) {
  std::vector<YamlDocument> documents;
  std::vector<YamlError> errors;
  ParseYaml(text, &documents, &errors);
  std::string result;
  for (const YamlDocument& document : documents) {
    result += k8s::WriteJson(*document.value);
    for (const YamlError& warning : document.warnings) result += fmt::format("warning@{}", warning.line);
  }
  for (const YamlError& error : errors) result += fmt::format("fault@{}", error.line);
  return result;
}

// The expected values are the output of `kubectl label --local -o json` in version 1.34.
TEST(YamlDocument, ValuesMeanWhatTheyMeanToKubectl) {
  const std::pair<const char*, const char*> cases[] = {
      {"[true, yes, Y, Off, n, oN, 'true']", R"([true,true,true,false,false,"oN","true"])"},
      {"[-7, +1, 0x1F, -0X1f, 010, 0o17, 0O17, 08, 0b101]", "[-7,1,31,-31,8,15,15,8,5]"},
      {"[1_000, 1_, 0x_1, 1_0.5, 1_0e1, _1, ._5]", R"([1000,1,1,10.5,100,"_1","._5"])"},
      {"[1.5, .5, 1., 1e3, 6.048e+08, 1e-3, 1e21]", "[1.5,0.5,1,1000,604800000,0.001,1e+21]"},
      {"[9223372036854775807, -9223372036854775808]", "[9223372036854775807,-9223372036854775808]"},
      {"[e3, 1e, 1e400, +-1, 0x, 1.2.3, 10Gi, 2026-11-21]",
       R"(["e3","1e","1e400","+-1","0x","1.2.3","10Gi","2026-11-21"])"},
      {"1:30", R"("1:30")"},
      {"[~, Null, nULL]", R"([null,null,"nULL"])"},
      {"", "null"},
      {"[!!str 1, !!str yes, !!str null, ! 12, !own 12]", R"(["1","yes","null","12","12"])"},
      {"[!!int '3', !!float 1, !!bool 'yes', !!null '', !!binary aGk=]", R"([3,1,true,null,"hi"])"},
      {"[!!timestamp 2001-12-14, !!set {a}, !own {a: 1}]", R"(["2001-12-14",{"a":null},{"a":1}])"},
      {"{1.5: a, yes: b, 0x10: c, 010: d}", R"({"1.5":"a","16":"c","8":"d","true":"b"})"},
      {"{a: 1, a: 2}", R"({"a":2})"},
      {"[&a 1, *a, &a [2], *a]", "[1,1,[2],[2]]"},
      {"{a: &k b, *k : c}", R"({"a":"b","b":"c"})"},
      {"{<<: {a: 1, b: 1}, b: 2}", R"({"a":1,"b":2})"},
      {"{<<: [{a: 1}, {a: 2, b: 2}]}", R"({"a":1,"b":2})"},
      {"{<<: {a: 1}, <<: {a: 2, b: 2}}", R"({"a":2,"b":2})"},
      {"[&x {<<: {a: 1}, b: 1}, {<<: *x, c: 1}]", R"([{"a":1,"b":1},{"a":1,"b":1,"c":1}])"},
      {"[{'<<': {a: 1}}, {!!merge <<: {a: 1}}, <<]", R"([{"<<":{"a":1}},{"a":1},"<<"])"},
      {"caf\xE9", "\"caf\xEF\xBF\xBD\""}};
  for (const auto& [text, expected] : cases) EXPECT_EQ(k8s::WriteJson(Value(text)), expected) << text;
}

TEST(YamlDocument, RefusesTheValuesThatKubectlRefuses) {
  for (const char* text : {".inf", ".nan", "!!int 1.5", "!!bool 1", "!!binary '@'", "{~: a}", "{[a]: b}",
                           "{<<: 1}", "{<<: [[{a: 1}]]}", "&a [*a]", "*unknown"}) {
    EXPECT_EQ(Parsed(fmt::format("v: {}\n", text)), "fault@1") << text;
  }
  EXPECT_EQ(Parsed("v: \"6048"), "fault@2");
}

TEST(YamlDocument, AcceptsAllFormsOfFiles) {
  using namespace std::string_view_literals;
  const std::string_view files[] = {
      "\xEF\xBB\xBF---\na: 1\n---\n\xEF\xBB\xBF"
      "a: 2",
      "a: 1\r\n---\r\na: 2\r\n",
      "a: 1\r---\ra: 2\r",
      "\xFF\xFE"
      "a\0:\0 \0"
      "1\0\n\0-\0-\0-\0\n\0a\0:\0 \0"
      "2\0"sv,
      "---\n---\n# Empty.\n---\na: 1\n---#comment\na: 2\n--- # Empty.\nnull\n",
      "%YAML 1.1\n---\na: 1\n...\n%TAG !e! tag:yaml.org,2002:\n---\na: !e!int '2'\n...\n",
      "{\"a\": 1.0}{\n\t\"a\": 2e0}",
      "{\"a\": 1}\n---\n{a: 2}",
      "kind: List\nitems:\n- a: 1\n- a: 2\n---\nkind: List\nitems: []\n"};
  for (const std::string_view file : files) EXPECT_EQ(Parsed(file), R"({"a":1}{"a":2})") << file;
  EXPECT_EQ(Parsed(R"({"a": "\ud83d\ude00"})"), "{\"a\":\"\xF0\x9F\x98\x80\"}");
}

TEST(YamlDocument, TheItemsOfAListHaveTheirOwnLines) {
  std::vector<YamlDocument> documents;
  std::vector<YamlError> errors;
  ParseYaml("apiVersion: x/v1\nkind: TopicList\nitems:\n- a: 1\n- a: 2\n  b: {c: 3}\n", &documents, &errors);
  ASSERT_EQ(documents.size(), 2u);
  EXPECT_EQ(k8s::WriteJson(*documents[0].value), R"({"a":1,"apiVersion":"x/v1","kind":"Topic"})");
  EXPECT_EQ(documents[1].line, 5);
  EXPECT_EQ(documents[1].LineOf("b.c"), 6);
}

TEST(YamlDocument, WarnsOfLikelyMistakes) {
  EXPECT_EQ(Parsed("a: 1\nb: 1\na: 2\n"), R"({"a":2,"b":1}warning@3)");
  EXPECT_EQ(Parsed("a: 1\n...\na: 2\n"), R"({"a":1}warning@3)");
  EXPECT_EQ(Parsed(" a: 1\nb: 2\n"), R"({"a":1}warning@2)");
  EXPECT_EQ(Parsed("b: 2\n<<: {a: 1, b: 1}\n"), R"({"a":1,"b":2}warning@2)");
  EXPECT_EQ(Parsed(",\n"), "fault@1");
}

TEST(YamlDocument, RecordsLinesOfFields) {
  std::vector<YamlDocument> documents;
  std::vector<YamlError> errors;
  ParseYaml(
      "# comment\na: 1\nspec:\n  list:\n  - port: 1\n    name: x\n  - port: 2\n---\n\nb:\n  c: |\n    text\n",
      &documents, &errors);
  ASSERT_EQ(documents.size(), 2u);
  EXPECT_TRUE(errors.empty());
  EXPECT_EQ(documents[0].LineOf("a"), 2);
  EXPECT_EQ(documents[0].LineOf("spec.list[0].name"), 6);
  EXPECT_EQ(documents[0].LineOf("spec.list[1].missing"), 7);
  EXPECT_EQ(documents[0].LineOf("spec.other"), 3);
  EXPECT_EQ(documents[1].LineOf("b.c"), 11);
  EXPECT_EQ((*documents[1].value)["b"]["c"], "text\n");
}

TEST(YamlDocument, AFaultDoesNotStopTheOthers) {
  std::vector<YamlDocument> documents;
  std::vector<YamlError> errors;
  ParseYaml("a: 1\n---\na: [1\nb: 2\n---\na: 3\n---\na: 1\nb:\n  c: 1\n  d: .inf\n", &documents, &errors);
  ASSERT_EQ(documents.size(), 2u);
  ASSERT_EQ(errors.size(), 2u);
  EXPECT_THAT(errors[0].message, HasSubstr("invalid YAML: "));
  EXPECT_GE(errors[0].line, 3);
  EXPECT_EQ(errors[1].field, "b.d");
  EXPECT_EQ(errors[1].line, 11);
}

TEST(YamlDocument, IsBounded) {
  std::string bomb = "a: &a [x,x,x,x,x,x,x,x,x,x]\n";
  for (char c = 'b'; c < 'j'; ++c) {
    bomb += fmt::format("{}: &{} [", c, c);
    for (int i = 0; i < 10; ++i) bomb += fmt::format("{}*{}", i == 0 ? "" : ",", static_cast<char>(c - 1));
    bomb += "]\n";
  }
  std::vector<YamlDocument> documents;
  std::vector<YamlError> errors;
  ParseYaml(bomb, &documents, &errors);
  ASSERT_EQ(errors.size(), 1u);
  EXPECT_THAT(errors[0].message, HasSubstr("too large"));
  std::string long_strings = "[&a " + std::string(size_t{1} << 20, 'x');
  for (int i = 0; i < 100; ++i) long_strings += ", *a";
  EXPECT_THAT(k8s::WriteJson(Value(long_strings + "]")), HasSubstr("too large"));
  EXPECT_THAT(k8s::WriteJson(Value(std::string(100, '[') + std::string(100, ']'))),
              HasSubstr("nested too deeply"));
  errors.clear();
  ParseYaml(std::string(kMaxYamlBytes + 1, ' '), &documents, &errors);
  EXPECT_EQ(errors.size(), 1u);
}

}  // namespace
}  // namespace dohle::local
