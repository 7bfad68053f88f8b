#include "broker/format/scram_users.h"

#include <gtest/gtest.h>

#include "broker/metadata/raw_records.h"
#include "lib/sasl/scram_messages.h"
#include "lib/sasl/scram_server.h"

namespace dohle {
namespace {

TEST(ScramUsers, DerivesTheSameKeysFromAPasswordAndASaltedPassword) {
  constexpr auto kMechanism = kafka::ScramMechanism::kSha512;
  const std::string salted = sasl::EncodeBase64(kafka::SaltPassword(kMechanism, "a,b=c", "salt", 8192));
  const auto bytes =
      ScramUserRecord(R"(SCRAM-SHA-512=[name="u",password="a,b=c",iterations=8192,salt=c2FsdA==])");
  ASSERT_TRUE(bytes.ok()) << bytes.status();
  EXPECT_EQ(bytes, ScramUserRecord("SCRAM-SHA-512=[salt=c2FsdA==,iterations=8192,name=u,saltedpassword=\"" +
                                   salted + "\"]"));
  const auto record = metadata::DecodeRecordAs<kafka::UserScramCredentialRecord>(*bytes);
  EXPECT_EQ(record->name.view(), "u");
  EXPECT_EQ(record->stored_key.view(),
            sasl::MakeScramCredential(kMechanism, "a,b=c", "salt", 8192).keys.stored_key);
}

TEST(ScramUsers, RefusesMistakesWithoutQuotingThem) {
  for (const char* argument :
       {"SCRAM-SHA-256", "SCRAM-SHA-1=[name=u,password=hush]", "SCRAM-SHA-256=[password=hush]",
        "SCRAM-SHA-256=[name=u]", "SCRAM-SHA-256=[name=u,password=a,hush]",
        "SCRAM-SHA-256=[name=u,password=hush", "SCRAM-SHA-256=[name=u,password=hush,iterations=1]",
        "SCRAM-SHA-256=[name=u,saltedpassword=hush]"}) {
    const Status status = ScramUserRecord(argument).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << argument;
    EXPECT_EQ(Message(status).find("hush"), std::string_view::npos) << status;
  }
}

}  // namespace
}  // namespace dohle
