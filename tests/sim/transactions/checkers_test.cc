// Shows that every checker of transactions accepts a correct history and detects the anomalies that it is
// responsible for.

#include "tests/sim/transactions/checkers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/sim/transactions/log_checkers.h"
#include "tests/sim/transactions/reader.h"

namespace dohle::sim {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Kind = LogEntry::Kind;

env::MonotonicTime AtSecond(int seconds) { return env::MonotonicTime() + absl::Seconds(seconds); }
auto Reports(const char* text) { return Contains(HasSubstr(text)); }

// Starts from a correct history. Producer 7 commits transaction 0 and aborts transaction 1. Producer 8 copies
// the committed input record in transaction 2.
class TransactionCheckersTest : public testing::Test {
 protected:
  TransactionCheckersTest() {
    history_.transactions = {
        {"writer",
         7,
         0,
         true,
         AtSecond(1),
         {{in_}, {other_}},
         std::nullopt,
         CommitState::kAcknowledged,
         AtSecond(2)},
        {"writer", 7, 1, true, AtSecond(3), {{in_}}, std::nullopt, CommitState::kNotRequested, {}},
        {"copier",
         8,
         0,
         false,
         AtSecond(6),
         {{out_, 0}},
         GroupPosition{in_, 4, 1},
         CommitState::kAcknowledged,
         AtSecond(7)}};
    history_.grants = {{7, 0, AtSecond(0)}, {8, 0, AtSecond(0)}, {7, 3, AtSecond(9)}};
    log(in_) = {{0, 7, 0, Kind::kRecord, {0, 0}},
                {1, 7, 1, Kind::kCommit, {}},
                {2, 7, 1, Kind::kRecord, {1, 0}},
                {3, 7, 2, Kind::kAbort, {}}};
    log(other_) = {{0, 7, 0, Kind::kRecord, {0, 1}}, {1, 7, 1, Kind::kCommit, {}}};
    log(out_) = {{0, 8, 0, Kind::kRecord, {2, 0}}, {1, 8, 0, Kind::kCommit, {}}};
    state_.partitions[in_].replicas = {{"broker-1", {{7, 2, 3, 4}}, {{7, {2, -1}}}}};
    state_.state_log = {{"writer", 7, 0, StoredState::kOngoing, {in_, other_}},
                        {"writer", 7, 1, StoredState::kPrepareCommit, {in_, other_}},
                        {"writer", 7, 1, StoredState::kCompleteCommit, {}},
                        {"writer", 7, 2, StoredState::kPrepareAbort, {in_}},
                        {"writer", 7, 2, StoredState::kCompleteAbort, {}},
                        {"copier", 8, 0, StoredState::kPrepareCommit, {out_}},
                        {"copier", 8, 0, StoredState::kCompleteCommit, {}}};
    state_.group_offsets[in_] = 4;
    history_.reads = {{in_, 0, 4, 4, 4, {log(in_)[0]}, AtSecond(5), 2},
                      {in_, 2, 2, 3, 2, {}, AtSecond(4), -1}};
    history_.stable_offsets = {{{in_, -1, 1}, AtSecond(4)}, {{in_, 4, 2}, AtSecond(8)}};
  }

  // Expects that `check` reports `text`, and that the simulation runs this check.
  void ExpectDetected(Violations (*check)(const TransactionHistory&), const char* text) {
    EXPECT_THAT(check(history_), Reports(text));
    EXPECT_THAT(CheckTransactions(history_), Reports(text));
  }
  std::vector<LogEntry>& log(const TopicPartition& partition) { return state_.partitions[partition].entries; }
  ReplicaState& replica() { return state_.partitions[in_].replicas[0]; }

  const TopicPartition in_{"input", PartitionIndex(0)};
  const TopicPartition other_{"input", PartitionIndex(1)};
  const TopicPartition out_{"output", PartitionIndex(0)};
  TransactionHistory history_;
  FinalState& state_ = history_.final_state;
};

TEST_F(TransactionCheckersTest, AcceptsCorrectHistory) {
  EXPECT_THAT(CheckTransactions(history_), IsEmpty());
}

TEST_F(TransactionCheckersTest, AcceptsEitherResultOfACommitInDoubt) {
  history_.transactions[0].commit = CommitState::kUnknown;
  history_.transactions[1].commit = CommitState::kUnknown;
  EXPECT_THAT(CheckTransactions(history_), IsEmpty());
}

TEST_F(TransactionCheckersTest, ReportsTheViolationsOfTheWorkload) {
  history_.violations.push_back("an impossible response");
  EXPECT_THAT(CheckTransactions(history_), Reports("an impossible response"));
}

TEST_F(TransactionCheckersTest, DetectsTornTransaction) {
  log(other_)[1].kind = Kind::kAbort;
  ExpectDetected(&CheckAtomicity, "is committed 0 times");
}

TEST_F(TransactionCheckersTest, DetectsDuplicatedRecord) {
  log(other_).insert(log(other_).begin(), LogEntry(log(other_)[0]));
  ExpectDetected(&CheckAtomicity, "is committed 2 times");
}

TEST_F(TransactionCheckersTest, DetectsLostCommit) {
  log(out_)[1].kind = Kind::kAbort;
  ExpectDetected(&CheckAtomicity, "was acknowledged, but");
}

TEST_F(TransactionCheckersTest, DetectsCommitByADelayedRequest) {
  log(in_)[3].kind = Kind::kCommit;
  ExpectDetected(&CheckAtomicity, "did not commit it");
}

TEST_F(TransactionCheckersTest, DetectsCommitThatWasRefused) {
  history_.transactions[0].commit = CommitState::kRefused;
  ExpectDetected(&CheckAtomicity, "was refused");
}

TEST_F(TransactionCheckersTest, DetectsInventedRecord) {
  log(in_)[2].record = {1, 5};
  ExpectDetected(&CheckAtomicity, "no producer sent");
}

TEST_F(TransactionCheckersTest, DetectsCommitOfAZombie) {
  history_.grants.push_back({8, 1, AtSecond(6)});
  ExpectDetected(&CheckFencing, "zombie");
}

TEST_F(TransactionCheckersTest, DetectsAbortedRead) {
  history_.reads[0].records.push_back(log(in_)[2]);
  ExpectDetected(&CheckCommittedReads, "is not committed");
}

TEST_F(TransactionCheckersTest, DetectsSkippedRecord) {
  history_.reads[0].records.clear();
  ExpectDetected(&CheckCommittedReads, "skipped");
}

TEST_F(TransactionCheckersTest, DetectsEarlyRead) {
  history_.reads[0].received_at = AtSecond(1);
  ExpectDetected(&CheckNoEarlyReads, "before a commit was requested");
}

TEST_F(TransactionCheckersTest, DetectsCircularReads) {
  history_.reads.push_back({out_, 0, 2, 2, 2, {log(out_)[0]}, AtSecond(8), 0});
  ExpectDetected(&CheckNoCircularReads, "cycle");
}

TEST_F(TransactionCheckersTest, DetectsLastStableOffsetAboveHighWatermark) {
  history_.reads[0].last_stable_offset = 5;
  ExpectDetected(&CheckLastStableOffsets, "not between 4 and 4");
}

TEST_F(TransactionCheckersTest, DetectsStalledLastStableOffset) {
  history_.reads[1].high_watermark = 4;
  ExpectDetected(&CheckLastStableOffsets, "not between 4 and 4");
}

TEST_F(TransactionCheckersTest, DetectsReadBeyondLastStableOffset) {
  history_.reads[1].to = 3;
  ExpectDetected(&CheckLastStableOffsets, "beyond");
}

TEST_F(TransactionCheckersTest, DetectsOutdatedStableOffset) {
  history_.stable_offsets[1].position.offset = -1;
  ExpectDetected(&CheckStableOffsets, "an earlier generation committed 4");
}

TEST_F(TransactionCheckersTest, DetectsUncommittedStableOffset) {
  history_.stable_offsets[1].position.offset = 5;
  ExpectDetected(&CheckStableOffsets, "no transaction committed it");
}

TEST_F(TransactionCheckersTest, DetectsLostOffset) {
  state_.group_offsets[in_] = -1;
  ExpectDetected(&CheckExactlyOnce, "copied 1 times");
}

TEST_F(TransactionCheckersTest, DetectsMissingCopy) {
  log(out_)[1].kind = Kind::kAbort;
  ExpectDetected(&CheckExactlyOnce, "copied 0 times");
}

TEST_F(TransactionCheckersTest, DetectsSecondCopy) {
  history_.transactions.push_back(history_.transactions[2]);
  log(out_).push_back({2, 8, 0, Kind::kRecord, {3, 0}});
  log(out_).push_back({3, 8, 0, Kind::kCommit, {}});
  ExpectDetected(&CheckExactlyOnce, "copied 2 times");
}

TEST_F(TransactionCheckersTest, DetectsMarkerAgainstTheDecision) {
  log(other_).push_back({2, 7, 1, Kind::kAbort, {}});
  ExpectDetected(&CheckMarkersMatchDecisions, "matches no stored decision");
}

TEST_F(TransactionCheckersTest, DetectsChangedDecision) {
  state_.state_log[2].state = StoredState::kPrepareAbort;
  ExpectDetected(&CheckMarkersMatchDecisions, "from state 2 to state 3");
}

TEST_F(TransactionCheckersTest, DetectsUnregisteredPartition) {
  state_.state_log[1].partitions.erase(other_);
  ExpectDetected(&CheckPartitionsAreRegistered, "did not store");
}

TEST_F(TransactionCheckersTest, DetectsRecordOfAnOldEpoch) {
  log(in_).push_back({4, 7, 1, Kind::kRecord, {1, 0}});
  ExpectDetected(&CheckNoLateRecords, "follows epoch 2");
}

TEST_F(TransactionCheckersTest, DetectsRecordInTheNextTransaction) {
  log(in_).erase(log(in_).begin() + 1);
  ExpectDetected(&CheckNoLateRecords, "has no marker before");
}

TEST_F(TransactionCheckersTest, DetectsMarkerThatKeepsTheEpoch) {
  log(other_)[1].epoch = 0;
  ExpectDetected(&CheckNoLateRecords, "does not raise");
}

TEST_F(TransactionCheckersTest, DetectsHangingTransaction) {
  log(in_).pop_back();
  ExpectDetected(&CheckNothingHangs, "never got a marker");
}

TEST_F(TransactionCheckersTest, DetectsStuckCoordinator) {
  state_.state_log.pop_back();
  ExpectDetected(&CheckNothingHangs, "stuck in state 2");
}

TEST_F(TransactionCheckersTest, DetectsMissingIndexEntry) {
  replica().index.clear();
  ExpectDetected(&CheckReplicaStates, "has nothing instead of producer 7");
}

TEST_F(TransactionCheckersTest, DetectsWrongIndexEntry) {
  replica().index[0].first_offset = 0;
  ExpectDetected(&CheckReplicaStates, "has producer 7 from 0");
}

TEST_F(TransactionCheckersTest, DetectsWrongProducerState) {
  replica().producers[7].open_since = 2;
  ExpectDetected(&CheckReplicaStates, "producer state");
}

TEST_F(TransactionCheckersTest, ReaderDropsOnlyTheRecordsOfListedTransactions) {
  FetchedEntries fetched;
  fetched.entries = log(in_);
  fetched.entries.push_back({4, 7, 2, Kind::kRecord, {3, 0}});
  EXPECT_EQ(WithoutAborted(fetched).size(), 3u);
  fetched.aborted.emplace(2, 7);
  EXPECT_THAT(WithoutAborted(fetched), testing::ElementsAre(testing::Field(&LogEntry::offset, 0),
                                                            testing::Field(&LogEntry::offset, 4)));
}

}  // namespace
}  // namespace dohle::sim
