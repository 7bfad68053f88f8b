#include "operator/api/config_value.h"

#include <gtest/gtest.h>

namespace dohle::api {
namespace {

TEST(ConfigValueTest, SpellingsOfOneValueHaveOneCanonicalForm) {
  EXPECT_EQ(CanonicalConfigValue("False"), "false");
  EXPECT_EQ(CanonicalConfigValue("0.50"), "0.5");
  EXPECT_EQ(CanonicalConfigValue("1.0"), "1");
  EXPECT_EQ(CanonicalConfigValue("1.0E-5"), CanonicalConfigValue("0.00001"));
}

TEST(ConfigValueTest, OtherValuesStayAsTheyAre) {
  for (const char* value : {"", "CreateTime", "9223372036854775806", "10.0.0.1", "e", "1e999"}) {
    EXPECT_EQ(CanonicalConfigValue(value), value);
  }
}

}  // namespace
}  // namespace dohle::api
