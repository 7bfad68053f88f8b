#include "lib/backup/messages.h"

#include <gtest/gtest.h>

namespace dohle::backup {
namespace {

TEST(BackupMessages, NestedMembersSurviveEncoding) {
  TopicRestore origin;
  origin.point = INT64_MAX;
  origin.source_topic_id = TopicId(1, 2);
  origin.stale_partitions = "0-2";
  origin.omissions = {{1, 20, 30}, {2, 0, 5, 1, 0}};
  Response sent;
  sent.status.emplace().restores.emplace_back().origin = origin;
  sent.status->cluster_restore.emplace().phase = ClusterRestore::Phase::kFilling;
  sent.plan.emplace().attachments["key"] = "\"ü\"\n";
  const StatusOr<Response> received = ParseResponse(Encode(sent));
  ASSERT_TRUE(received.ok());
  EXPECT_EQ(received->status->restores.at(0).origin, origin);
  EXPECT_EQ(received->status->cluster_restore, sent.status->cluster_restore);
  EXPECT_EQ(received->plan->attachments, sent.plan->attachments);
  EXPECT_FALSE(received->restore);
}

TEST(BackupMessages, IgnoresUnknownMembersAndRefusesWrongTypes) {
  EXPECT_EQ(Parse<ClusterRestore>(R"({"later": [1]})"), ClusterRestore());
  for (const char* text :
       {"", "[]", "{", R"({"point": "1"})", R"({"point": 1.5})", R"({"point": 18446744073709551615})",
        R"({"phase": 4294967296})", R"({"notes": [1]})", R"({"notes": "a"})", R"({"archive_id": "a"})"})
    EXPECT_FALSE(Parse<ClusterRestore>(text)) << text;
}

TEST(BackupMessages, AnErrorKeepsItsCodeEvenWithInvalidText) {
  EXPECT_EQ(ParseResponse(Encode(ErrorResponse(DataLossError("a\xff")))).status(), DataLossError("a\uFFFD"));
}

TEST(BackupMessages, AnErrorKeepsItsCause) {
  for (const ErrorCause cause : {ErrorCause::kOther, ErrorCause::kTakeoverNeedsConsent}) {
    const Status error = WithCause(DataLossError("a"), cause);
    EXPECT_EQ(CauseOf(ParseResponse(Encode(ErrorResponse(error))).status()), cause);
  }
}

TEST(BackupMessages, ATimeNeedsItsZone) {
  EXPECT_EQ(FormatTime(*ParseTime("2027-01-05T10:30:00.25+01:00")), "2027-01-05T09:30:00.250Z");
  for (const char* text : {"", "2027-01-05T09:30:00", "infinite-future", "1969-12-31T23:59:59.999Z"})
    EXPECT_FALSE(ParseTime(text).ok()) << text;
}

}  // namespace
}  // namespace dohle::backup
