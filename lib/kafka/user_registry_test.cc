#include "lib/kafka/user_registry.h"

#include <gtest/gtest.h>

namespace dohle::kafka {
namespace {

constexpr std::string_view kFirstOwner = "state=active login=tls owner=a generation=1";
constexpr std::string_view kSecondOwner = "state=active login=tls owner=b generation=1";

TEST(UserRegistryTest, ParsesWhatItFormats) {
  const UserRecord record{UserRecord::State::kRevoking, UserRecord::Login::kOAuth, "uid", 3, "s/7", 20, 10};
  EXPECT_EQ(ParseUserRecord(FormatUserRecord(record)), record);
  EXPECT_EQ(ParseUserRecord("future=1 " + FormatUserRecord(record)), record);
  for (const char* text : {"", "state=active login=tls", "state=new login=tls owner=a",
                           "state=active login=tls owner=a generation=x"}) {
    EXPECT_FALSE(ParseUserRecord(text).has_value()) << text;
  }
}

TEST(UserRegistryTest, AnIssuedCertificateNeedsTheRecordOfItsOwnUser) {
  const ClientCertificate issued{"CN=alice", "a.1", 0};
  EXPECT_EQ(UserSession(issued).RecordKey("mapped"), "CN=alice");
  EXPECT_FALSE(UserSession(issued).IsRevoked(kFirstOwner));
  EXPECT_TRUE(UserSession(issued).IsRevoked(kSecondOwner));
  EXPECT_TRUE(UserSession(issued).IsRevoked(std::nullopt));
}

TEST(UserRegistryTest, AnExternalCertificateMustBeNewerThanTheLastDeletion) {
  const ClientCertificate external{"CN=alice", std::nullopt, 1000};
  const std::string record = "state=active login=tls-external owner=b certificates-after-ms=";
  EXPECT_FALSE(UserSession(external).IsRevoked(std::nullopt));
  EXPECT_FALSE(UserSession(external).IsRevoked(record + "1000"));
  EXPECT_TRUE(UserSession(external).IsRevoked(record + "1001"));
  EXPECT_TRUE(UserSession(external).IsRevoked(kFirstOwner));
}

TEST(UserRegistryTest, ASessionEndsWhenItsUserIsRevokedRemovedOrReplaced) {
  for (const std::optional<std::string_view> next :
       {std::optional<std::string_view>(), std::optional(kSecondOwner),
        std::optional<std::string_view>("state=revoked login=oauth owner=a generation=1"),
        std::optional<std::string_view>("malformed")}) {
    UserSession session(std::nullopt);
    EXPECT_FALSE(session.IsRevoked(std::nullopt));
    EXPECT_FALSE(session.IsRevoked(kFirstOwner));
    EXPECT_TRUE(session.IsRevoked(next));
  }
}

}  // namespace
}  // namespace dohle::kafka
