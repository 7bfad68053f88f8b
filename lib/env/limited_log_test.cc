#include "lib/env/limited_log.h"

#include <gtest/gtest.h>

#include <string>

namespace dohle::log {
namespace {

TEST(ShortenTest, KeepsBothEndsOfALongMessage) {
  EXPECT_EQ(Shorten("short"), "short");
  const std::string shortened = Shorten("group " + std::string(30'000, 'x') + " is empty");
  EXPECT_LT(shortened.size(), kMaxLimitedMessageBytes + 50);
  EXPECT_TRUE(shortened.starts_with("group x"));
  EXPECT_TRUE(shortened.ends_with("x is empty"));
}

}  // namespace
}  // namespace dohle::log
