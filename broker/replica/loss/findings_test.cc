#include "broker/replica/loss/findings.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace dohle::replica {
namespace {

Findings SomeFindings() {
  Findings findings{.boot_id = "boot", .lost_power = true, .quorum_generation = 2};
  findings.incomplete_logs[{Uuid(1, 2), PartitionIndex(3)}] = {LeaderEpoch(4), Offset(5), true, false};
  findings.in_sync_at[{Uuid(1, 2), PartitionIndex(6)}] = Offset(7);
  const kafka::Loss loss{"t", Uuid(1, 2), 0, kafka::LossCause::kNoIntactCopy, 3, 6};
  findings.losses[LossIdOf(loss)] = loss;
  return findings;
}

TEST(FindingsTest, TheTextKeepsAllFields) {
  Findings read{.boot_id = "boot"};
  AddStoredFindings(FormatFindings(SomeFindings()), /*crashed=*/false, read);
  EXPECT_EQ(read, SomeFindings());
}

TEST(FindingsTest, ADamagedLineIsSkipped) {
  std::string text = FormatFindings(SomeFindings());
  text[text.find(" 4 5 ") + 3] = '9';
  Findings read;
  AddStoredFindings(text, /*crashed=*/false, read);
  EXPECT_TRUE(read.incomplete_logs.empty());
  EXPECT_EQ(read.losses, SomeFindings().losses);
}

TEST(FindingsTest, OnlyACrashWithAnotherBootIdIsAPowerFailure) {
  for (const bool crashed : {false, true}) {
    for (const std::string boot_id : {"same", "other"}) {
      Findings read{.boot_id = boot_id};
      AddStoredFindings(FormatFindings({.boot_id = "same"}), crashed, read);
      EXPECT_EQ(read.lost_power, crashed && boot_id == "other");
    }
  }
}

TEST(FindingsTest, AnIncompleteLogIsALossOnlyIfThePartitionMayStillLackItsRecords) {
  const struct {
    const char* name;
    bool may_lack_more, was_alone;
    int64_t kept_end;
    const char* losses;
  } kCases[] = {
      {"another replica had the records", true, false, 9, ""},
      {"no replica had all records", true, false, 3, "certain 3 to 8;"},
      {"the bucket had all records of a clean shutdown", false, true, 9, ""},
      {"an only replica was shortened after a clean shutdown", false, true, 3, "certain 3 to 8;"},
      {"an only replica has crashed", true, true, 3, "certain 3 to 8;possible from 9 on;"},
      {"the bucket had more than the old checkpoint", true, true, 12, "possible from 12 on;"},
      {"one of several replicas was moved away", true, false, -1, ""},
      {"an only replica was moved away", false, true, -1, "possible unknown;"},
  };
  for (const auto& [name, may_lack_more, was_alone, kept_end, expected] : kCases) {
    std::string text;
    const IncompleteLog log{LeaderEpoch(4), Offset(9), may_lack_more, was_alone};
    for (const kafka::Loss& loss : LossesOfIncompleteLog(log, Offset(kept_end)))
      text += fmt::format("{} {};", kafka::LossKindName(loss.is_certain()), LostOffsetsText(loss));
    EXPECT_EQ(text, expected) << name;
  }
}

}  // namespace
}  // namespace dohle::replica
