#include "tests/sim/shares/checkers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/sim/shares/records.h"

namespace dohle::sim::shares {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// The history begins with the record "v" at offset 7, whose partition broker 1 leads in epoch 0.
class ShareCheckersTest : public testing::Test {
 protected:
  ShareCheckersTest() {
    history_.delivery_limit = 3;
    produced_ = {.offset = 7, .required = true, .sent_at = At(20)};
    partition_.leaderships[0] = {1, At(0), At(0), At(1000)};
  }

  static MonotonicTime At(int seconds) { return MonotonicTime() + absl::Seconds(seconds); }
  // Adds a delivery in a new session. The fetch takes one second, and the lock lasts for ten.
  Delivery& Deliver(const char* member, int second, int count = 1, int32_t broker = 1) {
    history_.sessions.push_back({member, broker, At(1000)});
    return record_.deliveries.emplace_back(
        Delivery{history_.sessions.size() - 1, "v", count, 0, At(second), At(second + 1), At(second + 10)});
  }
  std::vector<std::string> Violations(bool drained = false) const {
    return CheckShareHistory(history_, drained).violations;
  }

  const TopicPartition name_{"t", PartitionIndex(0)};
  ShareHistory history_;
  PartitionHistory& partition_ = history_.partitions[name_];
  ProducedRecord& produced_ = partition_.produced["v"];
  OffsetHistory& record_ = partition_.offsets[7];
};

TEST_F(ShareCheckersTest, ARecordNeedsAVerdictOrAllOfItsDeliveries) {
  EXPECT_THAT(
      Violations(true),
      ElementsAre(
          "t-0: record 7 is lost after 0 of 3 deliveries, although it was neither accepted nor rejected"));
  Deliver("a", 30, 2);
  EXPECT_THAT(Violations(true), ElementsAre(HasSubstr("record 7 is lost after 2 of 3 deliveries")));
  record_.verdicts.push_back({1, std::nullopt});
  EXPECT_THAT(Violations(true), IsEmpty());
  record_.verdicts.clear();
  Deliver("a", 50, 3);
  EXPECT_THAT(Violations(true), IsEmpty());
}

TEST_F(ShareCheckersTest, ARecordIsLostAsSoonAsTheStartOffsetPassesIt) {
  partition_.progress = {{7, 1, At(30)}};
  EXPECT_THAT(Violations(), IsEmpty());
  partition_.progress.push_back({8, 0, At(31)});
  EXPECT_THAT(Violations(), ElementsAre(HasSubstr("record 7 is lost")));
  produced_.required = false;
  EXPECT_THAT(Violations(), IsEmpty());
}

TEST_F(ShareCheckersTest, UnansweredFetchesCountOnlyIfTheyCanHaveAcquiredTheRecord) {
  Deliver("a", 40, 2);
  partition_.progress = {{8, 0, At(60)}};
  partition_.unanswered_fetches = {{At(21), At(22)}, {At(61), At(62)}};
  EXPECT_THAT(Violations(), ElementsAre(HasSubstr("record 7 is lost")));
  partition_.unanswered_fetches.push_back({At(55), At(56)});
  EXPECT_THAT(Violations(), IsEmpty());
  EXPECT_EQ(CheckShareHistory(history_, true).counts.unproven_records, 1);
}

class TwoHoldersTest : public ShareCheckersTest {
 protected:
  Delivery& first_ = Deliver("a", 30);
  Delivery& second_ = Deliver("b", 35, 2);
};

TEST_F(TwoHoldersTest, AreRejected) {
  EXPECT_THAT(Violations(),
              ElementsAre("t-0: record 7 has two holders: a received it from broker 1 at 31.000 s, and "
                          "b received it from broker 1 at 36.000 s"));
}

TEST_F(TwoHoldersTest, AreAllowedIfTheFirstLockCanHaveExpired) {
  first_.locked_until = At(36);
  EXPECT_THAT(Violations(), IsEmpty());
}

TEST_F(TwoHoldersTest, AreAllowedIfTheFirstSessionCanHaveEnded) {
  history_.sessions[0].alive_until = At(34);
  EXPECT_THAT(Violations(), IsEmpty());
}

TEST_F(TwoHoldersTest, AreAllowedIfTheLeaderEpochCanHaveChanged) {
  partition_.leaderships[0].confirmed_until = At(32);
  partition_.leaderships[1] = {1, At(33), At(33), At(1000)};
  EXPECT_THAT(Violations(), IsEmpty());
}

TEST_F(TwoHoldersTest, AreAllowedOnDifferentBrokers) {
  history_.sessions[1].broker = 2;
  EXPECT_THAT(Violations(), IsEmpty());
}

TEST_F(TwoHoldersTest, AreAllowedIfTheSecondResponseWasDelayedBeyondItsLock) {
  second_.requested_at = At(28);
  EXPECT_THAT(Violations(), ElementsAre(HasSubstr("two holders")));
  second_.locked_until = At(29);
  EXPECT_THAT(Violations(), IsEmpty());
}

TEST_F(ShareCheckersTest, NoLaterFetchDeliversARecordWithAConfirmedVerdict) {
  Deliver("b", 40);
  record_.verdicts = {{1, std::nullopt}, {1, At(41)}};
  EXPECT_THAT(Violations(), IsEmpty());
  record_.verdicts.push_back({1, At(39)});
  EXPECT_THAT(Violations(),
              ElementsAre("t-0: broker 1 confirmed the acknowledgement of record 7 at 39.000 s, but b "
                          "received it from broker 1 at 41.000 s"));
}

TEST_F(ShareCheckersTest, OnlyADeposedLeaderMayIgnoreAVerdict) {
  partition_.SawLeader(1, 2, At(35));
  record_.verdicts = {{2, At(39)}};
  Deliver("b", 40);
  EXPECT_THAT(Violations(), IsEmpty());
  // The broker has become the leader again, and must have read the verdict.
  Deliver("c", 60).leader_epoch = 2;
  EXPECT_THAT(Violations(), ElementsAre(HasSubstr("but c received it from broker 1")));
}

TEST_F(ShareCheckersTest, ALeaderIsNotDeposedByALaterElection) {
  record_.verdicts = {{2, At(39)}};
  Deliver("b", 40);
  partition_.SawLeader(1, 2, At(50));
  EXPECT_THAT(Violations(), ElementsAre(HasSubstr("broker 2 confirmed")));
}

TEST_F(ShareCheckersTest, ADeliveryMatchesTheProducedRecordAndTheLimit) {
  Delivery& delivery = Deliver("a", 30, 4);
  EXPECT_THAT(Violations(), ElementsAre(HasSubstr("record 7 had an impossible delivery count")));
  produced_.offset = 8;
  EXPECT_THAT(Violations(), ElementsAre(HasSubstr("record 7 was produced at another offset")));
  delivery.value = "w";
  EXPECT_THAT(Violations(), ElementsAre(HasSubstr("record 7 was never produced")));
}

TEST_F(ShareCheckersTest, ReadCommittedHidesAbortedAndOpenTransactions) {
  partition_.produced.clear();
  TransactionHistory producers;
  Transaction& transaction = producers.transactions.emplace_back();
  transaction.records = {{.partition = name_, .offset = 7}};
  Deliver("a", 30).value = ToValue({0, 0});
  AddProducedRecords(producers, {.read_committed = false}, history_);
  EXPECT_THAT(Violations(), IsEmpty());
  AddProducedRecords(producers, {.read_committed = true}, history_);
  EXPECT_THAT(Violations(),
              ElementsAre("t-0: record 7 was aborted, but a received it from broker 1 at 31.000 s"));
  transaction.commit = CommitState::kAcknowledged;
  transaction.commit_requested_at = At(32);
  AddProducedRecords(producers, {.read_committed = true}, history_);
  EXPECT_THAT(Violations(), ElementsAre(HasSubstr("record 7 was not committed yet")));
}

TEST_F(ShareCheckersTest, CompactionExcusesOnlyRecordsThatShareAKey) {
  partition_.produced.clear();
  TransactionHistory producers;
  Transaction& transaction = producers.transactions.emplace_back();
  transaction.commit = CommitState::kAcknowledged;
  transaction.records = {{.partition = name_, .key = "k", .offset = 1}, {.partition = name_, .offset = 2}};
  AddProducedRecords(producers, {.compacted = true}, history_);
  EXPECT_THAT(Violations(true), ElementsAre(HasSubstr("record 2 is lost")));
}

TEST_F(ShareCheckersTest, TheBacklogEndsWithoutLagAndBeyondTheLastRecord) {
  EXPECT_EQ(FindBacklog(history_),
            "t-0 has the start offset -1 and a lag of -1, and its records end at offset 8");
  partition_.progress.push_back({7, 0, At(30)});
  EXPECT_THAT(FindBacklog(history_), HasSubstr("the start offset 7"));
  partition_.progress.push_back({8, 1, At(31)});
  EXPECT_THAT(FindBacklog(history_), HasSubstr("a lag of 1"));
  partition_.progress.push_back({8, 0, At(32)});
  EXPECT_EQ(FindBacklog(history_), "");
}

}  // namespace
}  // namespace dohle::sim::shares
