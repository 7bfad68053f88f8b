#include "lib/tls/principal_mapper.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::tls {
namespace {

std::string Mapped(std::string_view rules, std::string_view name) {
  const StatusOr<PrincipalMapper> mapper = PrincipalMapper::Parse(rules);
  return mapper.ok() ? mapper->Map(name).value_or("<no match>") : "<invalid>";
}

TEST(PrincipalMapperTest, MapsLikeApacheKafka) {
  EXPECT_EQ(Mapped("RULE:^CN=(.*?),OU=(.*?),O=(.*?)$/$1@$2/L", "CN=admins,OU=Unit,O=Org"), "admins@unit");
  EXPECT_EQ(Mapped("RULE:^CN=(.*?),.*$/$1/U", "CN=kafka,OU=x"), "KAFKA");
  EXPECT_EQ(Mapped("RULE:^CN=(.*?)$/$1/", "CN=kafka,OU=x"), "kafka,OU=x");
  EXPECT_EQ(Mapped("RULE:CN=([^,]+).*/User-$1@$2/L", "CN=kafka,OU=x"), "user-kafka@$2");
  EXPECT_EQ(Mapped("RULE:.*CN=([^,]*).*/$1/L", "O=a,CN=Bob,C=DE"), "bob");
  EXPECT_EQ(Mapped("RULE:CN=(.*)\\/(.*)/$2\\/$10/", "CN=a/b"), "b/a0");
  EXPECT_EQ(Mapped("RULE:CN=(?<user>\\w+)/${user}/", "CN=a"), "a");
  EXPECT_EQ(Mapped("RULE:(.*)/$1!/", "CN=a"), "CN=a!!") << "Java also replaces the empty match at the end";
}

TEST(PrincipalMapperTest, ChangesTheCaseOfLettersOutsideAscii) {
  EXPECT_EQ(Mapped("RULE:CN=(.+)/$1/L", "CN=MÜLLER ŁÓDŹ ЖУК 日"), "müller łódź жук 日");
  EXPECT_EQ(Mapped("RULE:CN=(.+)/$1/U", "CN=größe"), "GRÖSSE");
}

TEST(PrincipalMapperTest, UsesTheFirstRuleThatMatchesTheWholeName) {
  constexpr std::string_view kRules = "RULE:CN=a/first/ ,\n RULE:CN=(.),.*/$1/U,DEFAULT";
  EXPECT_EQ(Mapped(kRules, "CN=a"), "first");
  EXPECT_EQ(Mapped(kRules, "CN=a,O=b"), "A");
  EXPECT_EQ(Mapped(kRules, "CN=ab"), "CN=ab");
  EXPECT_EQ(Mapped("RULE:CN=a/first/", "CN=ab"), "<no match>");
  EXPECT_EQ(Mapped("", "CN=a"), "<no match>");
}

TEST(PrincipalMapperTest, RejectsInvalidRules) {
  for (const char* rules :
       {"default", "RULE:CN=(.*)/$1", "RULE:(/x/", "RULE:(?=a)a/x/", "DEFAULT,x", "RULE:a\\"})
    EXPECT_EQ(Mapped(rules, "CN=a"), "<invalid>") << rules;
}

}  // namespace
}  // namespace dohle::tls
