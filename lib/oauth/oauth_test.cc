#include <gtest/gtest.h>

#include "lib/oauth/bearer_message.h"
#include "lib/oauth/jwt.h"

namespace dohle::oauth {
namespace {

TEST(BearerMessage, RoundTrips) {
  EXPECT_EQ(ParseBearerMessage(FormatBearerMessage("a.b.c"))->token, "a.b.c");
}

TEST(Jwt, AcceptsUnsignedTokensOnlyOnRequest) {
  const std::string token = MakeUnsignedToken("alice", 1000, 9000);
  EXPECT_FALSE(ValidateToken(token, {}, {}, 2000).ok());
  EXPECT_TRUE(ValidateToken(token, {}, {.unsigned_tokens = true}, 2000).ok());
}

}  // namespace
}  // namespace dohle::oauth
