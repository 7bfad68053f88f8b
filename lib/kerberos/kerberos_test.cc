#include <gtest/gtest.h>

#include "lib/kerberos/gssapi_client.h"
#include "lib/kerberos/name_rules.h"
#include "lib/kerberos/replay_cache.h"
#include "lib/kerberos/serial_pool.h"

namespace dohle::kerberos {
namespace {

std::string UserOf(std::string_view principal, const std::vector<std::string>& rules) {
  return NameRules::Parse(rules).value().Map(principal, "R").value_or("refused");
}

TEST(NameRulesTest, DefaultAcceptsOnlyTheDefaultRealm) {
  EXPECT_EQ(UserOf("kafka/h1@R", {"DEFAULT"}), "kafka");
  for (const char* name : {"Alice@OTHER", "a/b/c@R", "a\\@b@R", "a\\/b@R", "a", "@R", "a@R/x"})
    EXPECT_EQ(UserOf(name, {"DEFAULT"}), "refused") << name;
  EXPECT_EQ(UserOf("a@R", {}), "refused");
}

TEST(NameRulesTest, TheFirstMatchingRuleDecides) {
  EXPECT_EQ(UserOf("Alice@OTHER", {"RULE:[2:$2]", "RULE:[1:$1@$0](.*@OTHER)s/@.*//"}), "Alice");
  EXPECT_EQ(UserOf("Alice@OTHER", {"RULE:[1:$1](lice)", "RULE:[1:$1]/L"}), "alice");
  EXPECT_EQ(UserOf("aba/h@R", {"RULE:[2:$1-$2]s/a/x/"}), "xba-h");
  EXPECT_EQ(UserOf("aba/h@R", {"RULE:[2:$1]s/(a)/$1x/g/U"}), "AXBAX");
  EXPECT_EQ(UserOf("a@R", {"RULE:[1:$1@$0]", "DEFAULT"}), "refused");
}

TEST(NameRulesTest, RefusesInvalidRules) {
  for (const char* rule : {"default", "RULE:[x:$1]", "RULE:[1:$2]", "RULE:[1:$]", "RULE:[1:$1",
                           "RULE:[1:$1](*)", "RULE:[1:$1]s/a/b", "RULE:[1:$1]/X"})
    EXPECT_FALSE(NameRules::Parse({rule}).ok()) << rule;
}

std::string Der(int tag, const std::string& content) {
  return std::string{static_cast<char>(tag), static_cast<char>(content.size())} + content;
}

std::string ApReq(const std::string& ticket, const std::string& cipher, const std::string& extra = "") {
  const std::string authenticator = Der(0xA4, Der(0x30, Der(0xA0, "e") + Der(0xA2, Der(0x04, cipher))));
  const std::string fields =
      Der(0xA0, "v") + Der(0xA1, "t") + Der(0xA2, "o") + Der(0xA3, ticket) + authenticator;
  return Der(0x60, Der(0x06, "\x2A\x86\x48\x86\xF7\x12\x01\x02\x02") + std::string("\x01\x00", 2) +
                       Der(0x6E, Der(0x30, fields + extra)));
}

TEST(ReplayCacheTest, TheTagDependsOnlyOnTheAuthenticator) {
  const std::string cipher = "0123456789abcdefgh";
  const std::string token = ApReq("ticket", cipher);
  ASSERT_TRUE(TagOfToken(token));
  EXPECT_EQ(TagOfToken(token), TagOfToken(ApReq("changed", cipher)));
  EXPECT_NE(TagOfToken(token), TagOfToken(ApReq("ticket", cipher + "i")));
  EXPECT_FALSE(TagOfToken(token + "x"));
  EXPECT_FALSE(TagOfToken(ApReq("ticket", cipher, Der(0xA5, cipher))));
  EXPECT_FALSE(TagOfToken(ApReq("ticket", "short")));
  for (size_t size = 0; size < token.size(); ++size) EXPECT_FALSE(TagOfToken(token.substr(0, size)));
}

TEST(ReplayCacheTest, RemembersTagsAndLimitsEachClient) {
  using Verdict = ReplayCache::Verdict;
  ReplayCache cache(2);
  EXPECT_EQ(cache.Add("a", {'1'}, 0, 100), Verdict::kNew);
  EXPECT_EQ(cache.Add("a", {'2'}, 50, 100), Verdict::kNew);
  EXPECT_EQ(cache.Add("a", {'1'}, 100, 100), Verdict::kReplay);
  EXPECT_EQ(cache.Add("a", {'3'}, 100, 100), Verdict::kTooMany);
  EXPECT_EQ(cache.Add("b", {'4'}, 100, 100), Verdict::kNew);
  EXPECT_EQ(cache.Add("a", {'3'}, 101, 100), Verdict::kNew);
  EXPECT_EQ(cache.Add("a", {'2'}, 101, 100), Verdict::kReplay);
  EXPECT_EQ(cache.Add("a", {'2'}, 1000, 100), Verdict::kNew);
}

TEST(RenewalDelayTest, FollowsThePolicyUnlessTheTicketWouldExpire) {
  const auto seconds = [](int lifetime, double chance) {
    return absl::ToDoubleSeconds(RenewalDelay({}, absl::Seconds(lifetime), chance));
  };
  EXPECT_NEAR(seconds(1000, 0), 800, 0.01);
  EXPECT_NEAR(seconds(1000, 1), 850, 0.01);
  EXPECT_NEAR(seconds(70, 0), 60, 0.01);
  EXPECT_NEAR(seconds(10, 0), 9, 0.01);
  EXPECT_NEAR(seconds(0, 0), 1, 0.01);
}

TEST(SerialPoolTest, OccupiesOneThreadAndKeepsTheOrder) {
  struct HeldPool : env::BlockingPool {
    void Submit(absl::AnyInvocable<void()> work) override { held.push_back(std::move(work)); }
    std::vector<absl::AnyInvocable<void()>> held;
  } threads;
  SerialPool pool(threads);
  std::string order;
  for (const char letter : {'a', 'b'}) pool.Submit([&order, letter] { order += letter; });
  ASSERT_EQ(threads.held.size(), 1U);
  threads.held[0]();
  EXPECT_EQ(order, "ab");
  pool.Submit([] {});
  EXPECT_EQ(threads.held.size(), 2U);
}

}  // namespace
}  // namespace dohle::kerberos
