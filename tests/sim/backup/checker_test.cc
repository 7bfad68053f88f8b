#include "tests/sim/backup/checker.h"

#include <gtest/gtest.h>

#include "absl/strings/str_join.h"
#include "tests/sim/backup/damage.h"

namespace dohle::sim::backups {
namespace {

constexpr int64_t kLongAgoMs = 1000;
constexpr int64_t kPointMs = 10'000;

// Each test spoils a correct restore, which has a recent transaction with an offset and an old deleted key.
class BackupCheckerTest : public testing::Test {
 protected:
  BackupCheckerTest() {
    Commit("writer", kPointMs, {{.partition = {kLedger}}, {.partition = {kTiered}}});
    Commit("", kLongAgoMs, {{.partition = {kKeyed}, .key = "k"}});
    Commit("", kLongAgoMs, {{.partition = {kKeyed}, .key = "k", .tombstone = true}});
    Commit("", kLongAgoMs, {{.partition = {kGrowing}}});
    transaction().consumed = {{kLedger}, 1, -1, "writer"};
    Log(kLedger).groups["writer"] = {1, 0};
    EXPECT_EQ(Check(), "");
  }

  void Commit(std::string id, int64_t time_ms, std::vector<WrittenRecord> records) {
    RecordId next{static_cast<int>(timeline_.writes.transactions.size()), 0};
    for (WrittenRecord& record : records) {
      RestoredPartition& log = restored_.partitions[record.partition];
      record.times = {time_ms, time_ms};
      record.offset = log.end;
      log.stable_end = ++log.end;
      log.records.push_back(
          {record.offset, next, record.key.empty() ? ToValue(next) : record.key, record.tombstone, time_ms});
      ++next.index;
    }
    timeline_.writes.transactions.push_back({.transactional_id = id,
                                             .producer_id = next.transaction,
                                             .records = records,
                                             .commit = CommitState::kAcknowledged,
                                             .commit_times = {time_ms, time_ms}});
  }
  Transaction& transaction() { return timeline_.writes.transactions[0]; }
  RestoredPartition& Log(const char* topic) { return restored_.partitions[{topic}]; }
  std::string Check() const { return absl::StrJoin(CheckRestore(timeline_, restored_), "\n"); }
  void ExpectViolation(std::string_view text) const {
    EXPECT_NE(Check().find(text), std::string::npos) << text << " is not in: " << Check();
  }

  Timeline timeline_;
  Restored restored_{.time_ms = kPointMs};
};

TEST_F(BackupCheckerTest, RejectsChangedRecords) {
  ++Log(kLedger).records[0].offset;
  ++Log(kTiered).records[0].batch_crc;
  ExpectViolation("had another offset");
  ExpectViolation("has other bytes");
}

TEST_F(BackupCheckerTest, RejectsLossUnlessItIsReported) {
  Log(kGrowing) = {};
  ExpectViolation("is missing, although it was acknowledged");
  Log(kGrowing) = {.start = 1, .stable_end = 1, .end = 1};
  ExpectViolation("starts at 1");
  Log(kGrowing) = {.stale = true};
  EXPECT_EQ(Check(), "");
}

TEST_F(BackupCheckerTest, AnOmissionExcusesOnlyItsOwnOffsets) {
  Log(kGrowing) = {.stable_end = 2, .end = 2, .omissions = {{0, 1, 2}}};
  ExpectViolation("is missing, although it was acknowledged");
  ExpectViolation("has a gap");
  Log(kGrowing).omissions = {{0, 0, 2}};
  EXPECT_EQ(Check(), "");
}

TEST_F(BackupCheckerTest, AnOmissionAbortsExactlyTheOpenTransactions) {
  for (const char* id : {"open", "", "ended"}) Commit(id, kLongAgoMs, {{.partition = {kGrowing}}});
  RestoredPartition& growing = Log(kGrowing);
  growing.markers = {{4, 6}, {5, 4}};
  growing.stable_end = growing.end = 7;
  growing.omissions = {{0, 5, 7, 1, 1}};
  ExpectViolation("is visible, although it was open");
  growing.records[1].visible = false;
  EXPECT_EQ(Check(), "");
  growing.records[3].visible = false;
  ExpectViolation("record 6/0 at offset 3");
  growing.records.erase(growing.records.begin() + 2);
  ExpectViolation("record 5/0 at offset 2");
  ExpectViolation("has a gap");
  growing.omissions[0].open_transactions = 2;
  ExpectViolation("but the restore reports 2");
}

TEST(BackupDamageTest, ExplainsOnlyTheOffsetsOfDamagedExtents) {
  const archive::PackId pack{1, 1}, other{2, 2};
  const archive::BackupLog stored{.extents = {{Offset(0), Offset(5), {pack, 0, 100}},
                                              {Offset(5), Offset(8), {pack, 100, 100}},
                                              {Offset(8), Offset(9), {other, 100, 100}}}};
  const DamagedPack damage{.id = pack, .first_byte = 150};
  EXPECT_TRUE(ExplainsOmission(damage, stored, {0, 5, 8}));
  EXPECT_FALSE(ExplainsOmission(damage, stored, {0, 0, 8}));
  EXPECT_FALSE(ExplainsOmission(damage, stored, {0, 5, 9}));
}

TEST_F(BackupCheckerTest, RejectsLaterRequests) {
  --restored_.time_ms;
  ExpectViolation("was sent after the point");
  ExpectViolation("was committed after the point");
}

TEST_F(BackupCheckerTest, RequiresWholeTransactions) {
  Log(kTiered).records[0].visible = false;
  Log(kLedger).groups.clear();
  ExpectViolation("is aborted, although its transaction is visible");
  ExpectViolation("commit 0 of group writer");
  Log(kLedger) = {};
  EXPECT_EQ(Check(), "");
}

TEST_F(BackupCheckerTest, RejectsAbortedTransactions) {
  transaction().commit = CommitState::kNotRequested;
  ExpectViolation("the aborted transaction 0 is visible");
}

TEST_F(BackupCheckerTest, RejectsValueWithoutItsTombstone) {
  Log(kKeyed).records.pop_back();
  ExpectViolation("the deleted key k");
  Log(kKeyed).records.clear();
  EXPECT_EQ(Check(), "");
}

TEST_F(BackupCheckerTest, RejectsGroupAheadOfTheData) {
  transaction().consumed->offset = 2;
  ExpectViolation("was committed as 2");
  Log(kLedger).groups["writer"].offset = 2;
  ExpectViolation("is ahead of the data");
}

TEST_F(BackupCheckerTest, RejectsMissingPartitionsAndDeletedTopics) {
  timeline_.topics[kGrowing].sizes[2] = kLongAgoMs;
  timeline_.topics[kTiered].deletion = {kLongAgoMs, kLongAgoMs};
  ExpectViolation("has 1 of 2 partitions");
  ExpectViolation("the deleted topic tiered");
}

TEST_F(BackupCheckerTest, RejectsRecordsThatAnEarlierRestoreHasDropped) {
  const Restored earlier = restored_;
  Commit("", kPointMs, {{.partition = {kGrowing}}});
  EXPECT_EQ(Check(), "");
  timeline_ = ContinueFrom(timeline_, earlier);
  EXPECT_TRUE(CheckRestore(timeline_, earlier).empty());
  ExpectViolation("record 4/0");
}

}  // namespace
}  // namespace dohle::sim::backups
