#include <gtest/gtest.h>

#include "cli/core/command_spec.h"
#include "cli/core/report.h"

namespace dohle::cli {
namespace {

Invocation WithValue(std::string value) {
  Invocation invocation;
  invocation.flags["--flag"] = {std::move(value)};
  return invocation;
}

TEST(InvocationTest, ParsesTimes) {
  constexpr int64_t kDayMs = 86'400'000;
  EXPECT_EQ(WithValue("-2d").TimeMs("--flag", 3 * kDayMs).value(), kDayMs);
  EXPECT_EQ(WithValue("1970-01-02T01:00:00+01:00").TimeMs("--flag", 0).value(), kDayMs);
  constexpr int64_t kNowMs = 1'800'000'000'000;
  EXPECT_EQ(WithValue("1600000000000").TimeMs("--flag", kNowMs).value(), 1'600'000'000'000);
  for (const char* text : {"0", "17", "2026", "20261229", "1800000000", "202612291200", "9999999999999",
                           "20261229120000", "1800000000000000", "20266-12-29T00:00:00Z"})
    EXPECT_FALSE(WithValue(text).TimeMs("--flag", kNowMs).ok()) << text;
  for (const char* text :
       {"", "-1", "-4d", "--1h", "-1h1d", "15m", "infinite-future", "1969-12-31T23:59:59Z"})
    EXPECT_FALSE(WithValue(text).TimeMs("--flag", 3 * kDayMs).ok()) << text;
}

TEST(InvocationTest, RefusesListsThatWouldSelectEverything) {
  EXPECT_EQ(WithValue("0, 2").Ids("--flag").value(), (std::vector<int32_t>{0, 2}));
  for (const char* text : {"", ",", "-1", "1-3", "4294967296"})
    EXPECT_FALSE(WithValue(text).Ids("--flag").ok()) << text;
}

TEST(RenderTest, PrintsBothForms) {
  const Table table{{"in_sync", "size"}, {{std::vector<int32_t>{1, 2}, Cell::Bytes(1536)}}};
  const Report report{{{"leader", kNoNode}}, {{"none", Table{{"a"}}}, {"logs", table}}};
  EXPECT_EQ(Render(report, false), "LEADER  -\n\nIN-SYNC  SIZE\n1,2      1.5 KiB\n");
  EXPECT_EQ(Render(report, true),
            "{\"leader\":null,\"none\":[],\"logs\":[{\"in_sync\":[1,2],\"size\":1536}]}\n");
}

TEST(RenderTest, EscapesNamesThatCouldControlTheTerminal) {
  const Cell name("ä\x1b\xc2\x9b\n\"\\\xe2\x82");
  EXPECT_EQ(name.json, "\"ä\\u001b\\u009b\\n\\\"\\\\\uFFFD\uFFFD\"");
  EXPECT_EQ(Render(Report{{{"id", name}}}, false), "ID  ä\\u001b\\u009b\\n\"\\\uFFFD\uFFFD\n");
}

}  // namespace
}  // namespace dohle::cli
