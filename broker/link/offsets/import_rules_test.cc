#include "broker/link/offsets/import_rules.h"

#include <gtest/gtest.h>

namespace dohle::link {
namespace {

constexpr env::MonotonicTime kFirstFailedRead(0);

bool WaitsAfter(const GroupImport& group, bool lacks_offset, bool fresh, int seconds = 0,
                bool importable = true) {
  return MustWait(group, {"t", lacks_offset}, importable, fresh, kFirstFailedRead + absl::Seconds(seconds));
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
  GroupImport group{.id = "g", .error = Problem(), .failing_since = kFirstFailedRead};
  EXPECT_TRUE(WaitsAfter(group, /*lacks_offset=*/false, /*fresh=*/true, 14));
  EXPECT_FALSE(WaitsAfter(group, /*lacks_offset=*/false, /*fresh=*/true, 15));
  EXPECT_TRUE(WaitsAfter(group, /*lacks_offset=*/true, /*fresh=*/true, 3600));
  group.complete = true;
  EXPECT_FALSE(WaitsAfter(group, /*lacks_offset=*/true, /*fresh=*/false, 15));
  group.gaps["t"] = {ImportGap::Kind::kNotCopied};
  EXPECT_TRUE(WaitsAfter(group, /*lacks_offset=*/true, /*fresh=*/false, 15));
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
