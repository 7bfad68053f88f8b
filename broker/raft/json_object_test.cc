#include "broker/raft/json_object.h"

#include <gtest/gtest.h>

namespace dohle::raft {
namespace {

TEST(JsonObjectTest, OmitsMembersOfOtherTypes) {
  const StatusOr<JsonObject> json =
      ParseJsonObject(R"({"a":-7, "b":"7", "c":7.5, "d":null, "e":{"f":7}, "g":9223372036854775808})");
  ASSERT_TRUE(json.ok());
  EXPECT_EQ(json->Int("a"), -7);
  EXPECT_EQ(json->strings.at("b"), "7");
  EXPECT_EQ(json->integers.size() + json->strings.size(), 2u);
}

TEST(JsonObjectTest, RejectsDamagedAndOversizedText) {
  const std::string deep = "{\"a\":" + std::string(30'000, '[') + std::string(30'000, ']') + "}";
  for (const std::string& text : {std::string("7"), std::string("{}\0", 3), std::string("{\"a\":1e999}"),
                                  std::string("{\"a\":\"\xff\"}"), deep, "{}" + std::string(1 << 16, ' ')}) {
    EXPECT_EQ(ParseJsonObject(text).status().code(), StatusCode::kDataLoss) << text.substr(0, 20);
  }
}

}  // namespace
}  // namespace dohle::raft
