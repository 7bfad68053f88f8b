#include "broker/server/node/ping.h"

#include <gtest/gtest.h>

namespace dohle::server {
namespace {

TEST(PingTest, ParsesWhatItFormats) {
  for (const Ping& ping :
       {Ping{NodeId(0), 0, BrokerEpoch(-1)}, Ping{NodeId(INT32_MAX), INT64_MAX, BrokerEpoch(7)}})
    EXPECT_EQ(ParsePing(FormatPing(ping)), ping);
}

TEST(PingTest, CarriesTheRatingsOfLinks) {
  const Ping ping{
      NodeId(1), 2, BrokerEpoch(3), {{NodeId(0), LinkQuality::kClean}, {NodeId(1000), LinkQuality::kLossy}}};
  EXPECT_EQ(FormatPing(ping), "1.2.3.c0.l1000");
  EXPECT_EQ(ParsePing("1.2.3.c0..later.l1000"), ping);
}

TEST(PingTest, CarriesALinkThatIsDown) {
  const Ping ping{NodeId(1), 2, BrokerEpoch(3), {{NodeId(0), LinkQuality::kDown}}};
  EXPECT_EQ(ParsePing(FormatPing(ping)), ping);
}

TEST(PingTest, IgnoresFieldsOfLaterVersions) {
  EXPECT_EQ(ParsePing("1.2.3.more"), (Ping{NodeId(1), 2, BrokerEpoch(3)}));
}

TEST(PingTest, RejectsMalformedText) {
  for (const char* text : {"", "1", "1.2", "1.2.", "1..3", "-1.2.3", "1.2.3x", "2147483648.2.3"})
    EXPECT_FALSE(ParsePing(text).has_value()) << text;
}

}  // namespace
}  // namespace dohle::server
