#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "lib/oauth/bearer_message.h"
#include "lib/oauth/jwt.h"
#include "lib/oauth/source.h"

namespace dohle::oauth {
namespace {

// Parses `text`, in which "|" stands for the separator.
std::optional<BearerMessage> ParseReadable(const std::string& text) {
  return ParseBearerMessage(absl::StrReplaceAll(text, {{"|", "\x01"}}));
}

// Returns whether an unsigned token with these claims is valid at the second 1000.
bool AcceptsClaims(const std::string& claims, TokenRules rules = {}) {
  rules.unsigned_tokens = true;
  const std::string token = absl::WebSafeBase64Escape(R"({"alg":"none"})") + "." +
                            absl::WebSafeBase64Escape("{" + claims + "}") + ".";
  return ValidateToken(token, {}, rules, 1'000'000).ok();
}

TEST(BearerMessage, ParsesTheIdAndSkipsExtensions) {
  EXPECT_EQ(ParseBearerMessage(FormatBearerMessage("a.b.c"))->token, "a.b.c");
  const auto message = ParseReadable("n,a=x=2Cy,|host=h|auth=bearer  t|key=a=b||");
  ASSERT_TRUE(message);
  EXPECT_EQ(message->authorization_id, "x,y");
  EXPECT_EQ(message->token, "t");
}

TEST(BearerMessage, RefusesMalformedMessages) {
  for (const char* text :
       {"", "|", "n,||", "n,,||", "y,,|auth=Bearer t||", "n,,|auth=Bearer t|", "n,,|auth=Basic t||",
        "n,,|auth=Bearer ||", "n,a=,|auth=Bearer t||", "n,,|auth=Bearer t|k1=v||",
        "n,,|auth=Bearer t|auth=Bearer u||", "n,,|auth=Bearer t|||"})
    EXPECT_FALSE(ParseReadable(text)) << text;
}

TEST(Jwt, AcceptsUnsignedTokensOnlyOnRequest) {
  const std::string token = MakeUnsignedToken("alice", 1000, 9000);
  EXPECT_EQ(ValidateToken(token, {}, {}, 2000).status().code(), StatusCode::kUnauthenticated);
  EXPECT_EQ(ValidateToken(token, {}, {.unsigned_tokens = true}, 2000)->subject, "alice");
  EXPECT_EQ(ExpiryTimeOf(token), 9000);
}

TEST(Jwt, AllowsTheClockSkew) {
  EXPECT_TRUE(AcceptsClaims(R"("sub":"a","iat":1,"exp":970.5)"));
  EXPECT_FALSE(AcceptsClaims(R"("sub":"a","iat":1,"exp":970)"));
  EXPECT_TRUE(AcceptsClaims(R"("sub":"a","iat":1,"exp":2000,"nbf":1030)"));
  EXPECT_FALSE(AcceptsClaims(R"("sub":"a","iat":1,"exp":2000,"nbf":1031)"));
  EXPECT_FALSE(AcceptsClaims(R"("sub":"a","iat":1,"exp":1e300)"));
}

TEST(Jwt, RefusesAmbiguousClaims) {
  const std::string times = R"("iat":1,"exp":2000,)";
  EXPECT_TRUE(AcceptsClaims(times + R"("name":"a")", {.subject_claim = "name"}));
  for (const char* rest : {R"("sub":"a","sub":"b")", R"("sub":"a\u0000b")", R"("sub":7)", R"("sub":" ")",
                           R"("sub":"a","aud":"unexpected")", R"("sub":"a","nbf":"1")"})
    EXPECT_FALSE(AcceptsClaims(times + rest)) << rest;
}

TEST(KeySet, SkipsUnusableKeys) {
  const auto with = [](const std::string& fields, size_t modulus_letters) {
    return ParseKeySet(R"({"keys":[7,{"kty":"oct","k":"AAAA"},{"kty":"RSA","e":"AQAB",)" + fields +
                       R"("n":")" + std::string(modulus_letters, 'x') + R"("}]})");
  };
  EXPECT_EQ(with("", 344)->size(), 1u);
  EXPECT_FALSE(with("", 172).ok());
  EXPECT_FALSE(with(R"("use":"enc",)", 344).ok());
  EXPECT_FALSE(ParseKeySet("<html>").ok());
}

TEST(Url, ParsesFilesAndServers) {
  EXPECT_EQ(ParseUrl("file:///a%20b")->path, "/a b");
  EXPECT_EQ(ParseUrl("file:/a")->path, "/a");
  EXPECT_EQ(ParseUrl("HTTPS://host?secret")->ToString(), "https://host:443/");
  EXPECT_EQ(ParseUrl("http://[::1]:81/keys")->ToString(), "http://[::1]:81/keys");
  for (const char* text : {"", "/a", "file://host/a", "ftp://host", "http://", "http://u:p@host",
                           "http://host:0", "http://host/a\r\nb"})
    EXPECT_FALSE(ParseUrl(text)) << text;
}

}  // namespace
}  // namespace dohle::oauth
