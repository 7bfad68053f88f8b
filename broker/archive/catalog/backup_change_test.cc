#include "broker/archive/catalog/backup_change.h"

#include <gtest/gtest.h>

namespace dohle::archive {
namespace {

class BackupChangeTest : public testing::Test {
 protected:
  using Ranges = std::vector<std::pair<int, int>>;

  BackupChangeTest() { EXPECT_TRUE(Apply(0, 0, 40, {{0, 10}, {10, 20}, {20, 30}, {30, 40}})); }

  bool Apply(int start, int chunks_end, int end, const Ranges& extents) {
    const auto log = catalog_.FindBackup({}) ? *catalog_.FindBackup({}) : BackupLog();
    BackupChange change{{}, {}, log.sequence, Offset(start), Offset(chunks_end), Offset(end)};
    for (const auto& [from, to] : extents) change.extents.push_back({Offset(from), Offset(to)});
    ++catalog_.sequence;
    const bool applied = ApplyBackupChange(catalog_, change, own_ ? &*own_ : nullptr).ok();
    EXPECT_TRUE(applied || *catalog_.FindBackup({}) == log);
    return applied;
  }
  Ranges Extents() const {
    Ranges ranges;
    for (const Extent& extent : catalog_.FindBackup({})->extents)
      ranges.emplace_back(extent.base_offset.value(), extent.end_offset.value());
    return ranges;
  }

  Catalog catalog_;
  std::optional<OwnBackups> own_;
};

TEST_F(BackupChangeTest, ReplacesAppendsAndTrims) {
  ASSERT_TRUE(Apply(5, 0, 50, {{10, 30}, {40, 50}}));
  EXPECT_EQ(Extents(), (Ranges{{0, 10}, {10, 30}, {30, 40}, {40, 50}}));
  ASSERT_TRUE(Apply(5, 15, 40, {}));
  EXPECT_EQ(Extents(), (Ranges{{10, 30}, {30, 40}}));
  ASSERT_TRUE(Apply(5, 0, 40, {{5, 10}}));
  ASSERT_TRUE(Apply(35, 0, 35, {}));
  EXPECT_EQ(Extents(), Ranges());
}

TEST_F(BackupChangeTest, RefusesGapsOverlapsAndOutdatedChanges) {
  EXPECT_FALSE(Apply(0, 0, 50, {{41, 50}}));
  EXPECT_FALSE(Apply(0, 0, 50, {{35, 50}}));
  EXPECT_FALSE(Apply(0, 0, 50, {{40, 50}, {45, 50}}));
  EXPECT_FALSE(Apply(0, 0, 35, {}));
  EXPECT_FALSE(Apply(0, 45, 40, {}));
  ASSERT_TRUE(Apply(20, 0, 40, {}));
  EXPECT_FALSE(Apply(19, 0, 40, {}));
  EXPECT_TRUE(absl::IsAborted(ApplyBackupChange(catalog_, {.expected_sequence = 0})));
}

TEST_F(BackupChangeTest, LeavesCopiesUnchanged) {
  const Catalog copy = catalog_;
  ASSERT_TRUE(Apply(0, 0, 50, {{40, 50}}));
  const auto log = catalog_.FindBackup({});
  ASSERT_TRUE(Apply(0, 0, 60, {{50, 60}}));
  EXPECT_EQ(copy.FindBackup({})->extents.size(), 4u);
  EXPECT_EQ(log->extents.size(), 5u);
}

TEST_F(BackupChangeTest, AReplayChangesOnlyItsOwnLogsInPlace) {
  const Catalog start = catalog_;
  own_.emplace();
  ASSERT_TRUE(Apply(0, 0, 50, {{40, 50}}));
  const Extent* storage = catalog_.FindBackup({})->extents.data();
  EXPECT_FALSE(Apply(0, 0, 60, {{51, 60}}));
  ASSERT_TRUE(Apply(0, 0, 60, {{30, 60}}));
  EXPECT_EQ(Extents(), (Ranges{{0, 10}, {10, 20}, {20, 30}, {30, 60}}));
  EXPECT_EQ(catalog_.FindBackup({})->extents.data(), storage);
  EXPECT_EQ(start.FindBackup({})->extents.size(), 4u);
}

TEST(PackKeyTest, ParsesOnlyItsOwnKeys) {
  EXPECT_EQ(ParsePackKey(PackKey({7, UINT64_MAX})), (PackId{7, UINT64_MAX}));
  EXPECT_FALSE(ParsePackKey("packs/7-1"));
  EXPECT_FALSE(ParsePackKey("packs/my-notes.txt"));
}

}  // namespace
}  // namespace dohle::archive
