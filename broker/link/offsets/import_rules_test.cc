#include "broker/link/offsets/import_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::link {
namespace {

constexpr env::MonotonicTime kFirstFailedRead(0);

bool WaitsAfter(const GroupImport& group, bool lacks_offset, bool fresh, int seconds = 0,
                bool importable = true) {
  return MustWait(group, {{"t", lacks_offset}, importable}, fresh, kFirstFailedRead + absl::Seconds(seconds));
}

TEST(ImportRules, AConsumerWaitsForAFreshImportAndForItsRecords) {
  GroupImport group{.id = "g", .complete = true};
  EXPECT_TRUE(WaitsAfter(group, /*lacks_offset=*/false, /*fresh=*/false, 60));
  EXPECT_FALSE(WaitsAfter(group, /*lacks_offset=*/true, /*fresh=*/true));
  group.gaps["other"] = {ImportGap::Kind::kBehind};
  group.gaps["t"] = {ImportGap::Kind::kConsuming};
  EXPECT_FALSE(WaitsAfter(group, /*lacks_offset=*/false, /*fresh=*/true));
  for (const auto kind :
       {ImportGap::Kind::kBehind, ImportGap::Kind::kUnstable, ImportGap::Kind::kNotCopied}) {
    group.gaps["t"] = {kind};
    EXPECT_TRUE(WaitsAfter(group, /*lacks_offset=*/false, /*fresh=*/true, 60));
  }
}

TEST(ImportRules, AnOutageRevealsImportedOffsetsButNoUnprovenAbsence) {
  GroupImport group{.id = "g", .known = true, .error = Problem(), .unanswered_since = kFirstFailedRead};
  EXPECT_TRUE(WaitsAfter(group, /*lacks_offset=*/false, /*fresh=*/true, 14));
  EXPECT_FALSE(WaitsAfter(group, /*lacks_offset=*/false, /*fresh=*/true, 15));
  EXPECT_TRUE(WaitsAfter(group, /*lacks_offset=*/true, /*fresh=*/true, 3600));
  group.complete = true;
  EXPECT_FALSE(WaitsAfter(group, /*lacks_offset=*/true, /*fresh=*/false, 15));
  group.gaps["t"] = {ImportGap::Kind::kNotCopied};
  EXPECT_TRUE(WaitsAfter(group, /*lacks_offset=*/true, /*fresh=*/false, 15));
  group.gaps["t"] = {.kind = ImportGap::Kind::kBehind, .lacks_offset = false};
  EXPECT_FALSE(WaitsAfter(group, /*lacks_offset=*/true, /*fresh=*/false, 15));
}

TEST(ImportRules, AfterARestartTheMirrorsRecordProvesAnAbsence) {
  GroupImport group{.id = "g", .unanswered_since = kFirstFailedRead};
  RequestedMirror mirror{{"t", /*lacks_offset=*/true}};
  const auto waits = [&](int seconds) {
    return MustWait(group, mirror, /*fresh=*/false, kFirstFailedRead + absl::Seconds(seconds));
  };
  EXPECT_TRUE(waits(3600));
  mirror.imported = true;
  EXPECT_TRUE(waits(4));
  EXPECT_FALSE(waits(5));
  group.known = true;
  EXPECT_TRUE(waits(14));
  EXPECT_FALSE(waits(15));
  group.complete = false;  // The link may not describe the group.
  EXPECT_TRUE(waits(3600));
  mirror.is_own = true;
  EXPECT_FALSE(waits(0));
}

TEST(ImportRules, AnOffsetIsRemovedOnlyByALaterRead) {
  GroupImport group{.id = "g"};
  EXPECT_FALSE(MayRemove(group, "t", kFirstFailedRead + absl::Hours(1)));
  group.vanished_since["t"] = kFirstFailedRead;
  EXPECT_FALSE(MayRemove(group, "t", kFirstFailedRead));
  EXPECT_TRUE(MayRemove(group, "t", kFirstFailedRead + kRemovalDelay));
  group.gaps["t"] = JudgeImport(group, {"g", "t", {}, {{}}}, {.vanished = true}).value();
  EXPECT_TRUE(WaitsAfter(group, /*lacks_offset=*/false, /*fresh=*/true));
}

TEST(ImportRules, AGapLastsWhileTheGroupDoesNotCommit) {
  GroupImport group{.id = "g", .active = true};
  coordinator::MirrorOffsets offsets{"g", "t", {}, {{.end = 5}}};
  group.gaps["t"] = JudgeImport(group, offsets, {}).value();
  EXPECT_FALSE(group.gaps["t"].lasting);
  EXPECT_THAT(ExplainGap("g", "t", group.gaps["t"]), ::testing::HasSubstr("has committed no offset"));
  EXPECT_TRUE(JudgeImport(group, offsets, {}).value().lasting);
  offsets.partitions[0].offset = 1;
  EXPECT_FALSE(JudgeImport(group, offsets, {}).value().lasting);
}

TEST(ImportRules, AStoppedMirrorHoldsOnlyAGroupWhoseOffsetWasNotCopied) {
  GroupImport group{.id = "g", .complete = true};
  EXPECT_FALSE(WaitsAfter(group, /*lacks_offset=*/true, /*fresh=*/true, 0, /*importable=*/false));
  group.gaps["t"] = {ImportGap::Kind::kNotCopied};
  EXPECT_TRUE(WaitsAfter(group, /*lacks_offset=*/true, /*fresh=*/true, 0, /*importable=*/false));
  EXPECT_FALSE(WaitsAfter(group, /*lacks_offset=*/false, /*fresh=*/true, 0, /*importable=*/false));
}

TEST(ImportRules, MembersOnTheSourceBlockOnlyTheirUnfinishedTopics) {
  GroupImport group{.id = "g"};
  coordinator::MirrorOffsets offsets{"g", "t", {}, {{.offset = 4, .end = 5}, {.end = 0}}};
  EXPECT_FALSE(JudgeImport(group, offsets, {}));
  group.active = true;
  EXPECT_EQ(JudgeImport(group, offsets, {}).value().kind, ImportGap::Kind::kConsuming);
  group.subscribed = {"other"};
  EXPECT_FALSE(JudgeImport(group, offsets, {}));
  group.subscribed = {"t"};
  offsets.partitions[0].offset = 5;
  EXPECT_FALSE(JudgeImport(group, offsets, {}));
  offsets.partitions[1].end = -1;
  EXPECT_TRUE(JudgeImport(group, offsets, {}));
}

TEST(ImportRules, ExplainsAFailedImport) {
  const ImportGap gap = JudgeImport({.id = "g"}, {}, {.error = kafka::ErrorCode::kGroupIdNotFound}).value();
  EXPECT_TRUE(
      ExplainGap("g", "t", gap).starts_with("The offsets of group g in topic t cannot be imported. A group"));
}

}  // namespace
}  // namespace dohle::link
