#include "broker/link/copy/copy_state.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/storage/gap_filling.h"
#include "broker/storage/producers/producer_state.h"
#include "lib/kafka/control_record.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::link {
namespace {

// Returns a batch for the offsets [base, end), whose last `removed` records are missing.
std::string SourceBatch(int64_t base, int64_t end, std::string_view value = "v", int64_t removed = 0,
                        kafka::BatchOptions options = {}) {
  options.base_offset = Offset(base);
  kafka::RecordBatchBuilder builder(options);
  for (int64_t offset = base; offset < end - removed; ++offset) builder.Append(1000, "k", value);
  builder.ExtendTo(Offset(end - 1));
  return *builder.Build();
}

// Changes a field that the CRC covers, as a faulty source would.
std::string WithSourceField(std::string batch, size_t position, int32_t value) {
  kafka::StoreBigEndian(batch.data() + position, value);
  kafka::StoreBigEndian(batch.data() + 17, kafka::RecordBatchView(batch).ComputeCrc());
  return batch;
}

class CopyStateTest : public ::testing::Test {
 protected:
  static replica::RestoredLog::State Local(int64_t end, int64_t high_watermark) {
    return {.end_offset = Offset(end),
            .high_watermark = Offset(high_watermark),
            .replicated = end == high_watermark};
  }
  // Begins with a log that ends with the batch `last`.
  std::optional<Problem> Begin(const std::string& last, int64_t source_start, int64_t source_end,
                               bool rewritten = false) {
    const int64_t end = last.empty() ? 0 : kafka::RecordBatchView(last).next_offset().value();
    return state_.Begin(Local(end, end), last.substr(0, kafka::kBatchHeaderSize),
                        {Offset(source_start), Offset(source_end), rewritten}, now_ms_);
  }
  CopyStep Respond(int64_t start, int64_t end, std::string batches, bool alone = false) {
    response_ = std::move(batches);
    return state_.OnResponse({Offset(start), Offset(end), response_, now_ms_, alone}, policy_, now_ms_);
  }
  CopyReport Report(int64_t end, int64_t high_watermark) {
    CopyReport report;
    state_.AddTo(report, Local(end, high_watermark), now_ms_);
    return report;
  }
  static std::optional<Reason> ReasonOf(const CopyStep& step) {
    return step.problem ? std::optional(step.problem->reason) : std::nullopt;
  }

  CopyState state_{TopicPartition{"orders", PartitionIndex(3)}};
  CompactionPolicy policy_;
  int64_t now_ms_ = 1'000'000;
  std::string response_;
};

TEST_F(CopyStateTest, AppendsTheCompleteBatchesBelowTheHighWatermark) {
  ASSERT_FALSE(Begin("", 0, 4));
  const std::string complete = SourceBatch(0, 2) + SourceBatch(2, 4);
  const CopyStep step = Respond(0, 4, complete + SourceBatch(4, 5) + SourceBatch(5, 6).substr(0, 30));
  EXPECT_TRUE(step.writes && !step.restarts);
  EXPECT_EQ(step.batches, complete);
  EXPECT_EQ(state_.fetch_offset(), Offset(4));
  EXPECT_FALSE(Respond(0, 4, "").writes);
  EXPECT_EQ(Respond(3, 4, "").start, Offset(3));
}

TEST_F(CopyStateTest, RecognisesAnotherClusterAndAnotherTopic) {
  Mirror mirror;
  mirror.cluster_id = "old";
  EXPECT_FALSE(state_.CheckIdentity(mirror, "old", TopicId(2, 2)));
  mirror.topic_id = TopicId(1, 1);
  EXPECT_FALSE(state_.CheckIdentity(mirror, "old", TopicId()));
  EXPECT_EQ(state_.CheckIdentity(mirror, "old", TopicId(2, 2)).value().reason, Reason::kTopicRecreated);
  EXPECT_EQ(state_.CheckIdentity(mirror, "new", TopicId(2, 2)).value().reason, Reason::kOtherCluster);
}

TEST_F(CopyStateTest, ComparesTheLastBatchBeforeItAppends) {
  ASSERT_FALSE(Begin(SourceBatch(5, 8), 0, 9));
  EXPECT_EQ(state_.fetch_offset(), Offset(7));
  EXPECT_FALSE(Respond(0, 9, "").writes);
  EXPECT_EQ(Respond(0, 9, SourceBatch(5, 8) + SourceBatch(8, 9)).batches, SourceBatch(8, 9));
  for (const std::string& other : {SourceBatch(5, 8, "other"), SourceBatch(6, 8), SourceBatch(5, 9)}) {
    ASSERT_FALSE(Begin(SourceBatch(5, 8), 0, 9));
    EXPECT_EQ(ReasonOf(Respond(0, 9, other)), Reason::kTopicTruncated);
  }
}

TEST_F(CopyStateTest, DoesNotTakeADamagedBatchForADifference) {
  ASSERT_FALSE(Begin(SourceBatch(5, 8), 0, 8));
  std::string damaged = SourceBatch(5, 8);
  damaged[18] ^= 1;
  EXPECT_EQ(ReasonOf(Respond(0, 8, damaged)), Reason::kCorruptBatch);
}

TEST_F(CopyStateTest, AcceptsALastBatchThatEitherSideHasCompactedOrDeleted) {
  const std::string whole = SourceBatch(5, 8), thinned = SourceBatch(5, 8, "v", 2);
  const std::string with_horizon = SourceBatch(5, 8, "v", 0, {.delete_horizon_ms = 5000});
  const std::vector<std::pair<std::string, std::string>> cases = {
      {whole, thinned},
      {thinned, whole},
      {whole, with_horizon},
      {whole, ""},
      {storage::EmptyBatch(Offset(2), Offset(8), {}), whole},
      {whole, storage::EmptyBatch(Offset(2), Offset(8), {})}};
  for (const auto& [own, theirs] : cases) {
    ASSERT_FALSE(Begin(own, 0, 9));
    EXPECT_EQ(Respond(0, 9, theirs + SourceBatch(8, 9)).end, Offset(9));
  }
  ASSERT_FALSE(Begin(whole, 0, 9));
  const std::string foreign = SourceBatch(5, 8, "v", 2, {.producer_id = ProducerId(4)});
  EXPECT_EQ(ReasonOf(Respond(0, 9, foreign)), Reason::kTopicTruncated);

  ASSERT_FALSE(Begin(whole, 8, 9));
  EXPECT_EQ(state_.fetch_offset(), Offset(8));
  const CopyStep step = Respond(8, 9, SourceBatch(8, 9));
  EXPECT_TRUE(step.writes && !step.restarts && !step.skip);
}

TEST_F(CopyStateTest, NeedsAnIdenticalBatchIfTheSourceHasWrittenItsOffsetsAgain) {
  for (const std::string& theirs : {std::string(), SourceBatch(5, 8, "v", 2)}) {
    ASSERT_FALSE(Begin(SourceBatch(5, 8), 0, 9, /*rewritten=*/true));
    EXPECT_EQ(ReasonOf(Respond(0, 9, theirs + SourceBatch(8, 9))), Reason::kTopicTruncated);
  }
  ASSERT_FALSE(Begin(SourceBatch(5, 8), 0, 8, /*rewritten=*/true));
  EXPECT_TRUE(Respond(0, 8, SourceBatch(5, 8)).writes);
}

TEST_F(CopyStateTest, OnlyListOffsetsProvesAShorterLog) {
  ASSERT_FALSE(Begin(SourceBatch(5, 8), 0, 8));
  const CopyStep step = Respond(0, 6, "");
  EXPECT_FALSE(step.error.ok() || step.problem);
  EXPECT_EQ(Begin(SourceBatch(5, 8), 0, 6)->reason, Reason::kTopicTruncated);
}

TEST_F(CopyStateTest, StartsAtTheBatchThatContainsTheStartOfTheSource) {
  ASSERT_FALSE(Begin("", 105, 110));
  EXPECT_EQ(Respond(105, 110, "").end, Offset(0));
  const CopyStep step = Respond(105, 110, SourceBatch(100, 110));
  EXPECT_TRUE(step.restarts && !step.skip);
  EXPECT_EQ(step.from, Offset(100));
  EXPECT_EQ(step.start, Offset(105));
}

TEST_F(CopyStateTest, ReportsTheOffsetsThatRetentionHasDeleted) {
  ASSERT_FALSE(Begin(SourceBatch(5, 8), 20, 20));
  const CopyStep step = Respond(20, 20, "");
  ASSERT_TRUE(step.restarts && step.skip);
  EXPECT_EQ(std::pair(step.skip->first_offset, step.skip->end_offset), std::pair(int64_t{8}, int64_t{20}));
  EXPECT_TRUE(state_.at_end());
}

TEST_F(CopyStateTest, AsksAgainIfTheStartOfTheSourceGoesBack) {
  ASSERT_FALSE(Begin(SourceBatch(5, 8), 20, 21));
  EXPECT_FALSE(Respond(0, 21, SourceBatch(20, 21)).writes);
  EXPECT_EQ(state_.fetch_offset(), Offset(7));
}

TEST_F(CopyStateTest, FillsAGapAtTheEndOnlyAfterRepeatedProbesOfACompactedTopic) {
  ASSERT_FALSE(Begin(SourceBatch(5, 8), 0, 12));
  policy_ = {.compacted = true, .delete_retention_ms = 100'000, .complete_ms = now_ms_};
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(Respond(0, 12, "", /*alone=*/true).writes);
  now_ms_ += 6000;
  EXPECT_TRUE(state_.Stalled(now_ms_));
  EXPECT_FALSE(Respond(0, 12, "").writes);
  policy_.compacted = false;
  EXPECT_FALSE(Respond(0, 12, "", /*alone=*/true).writes);
  policy_.compacted = true;
  EXPECT_EQ(Respond(0, 12, "", /*alone=*/true).end, Offset(12));
  EXPECT_FALSE(state_.Stalled(now_ms_ + 1000));
}

TEST_F(CopyStateTest, StopsAtAGapAfterALongOutage) {
  policy_ = {.compacted = true, .delete_retention_ms = 10'000, .complete_ms = 0};
  ASSERT_FALSE(Begin("", 0, 100));
  EXPECT_EQ(Respond(0, 100, SourceBatch(5, 8)).end, Offset(8));
  now_ms_ += 9000;
  EXPECT_EQ(Respond(0, 100, SourceBatch(10, 12)).end, Offset(12));
  now_ms_ += 9000;
  EXPECT_EQ(Respond(0, 100, SourceBatch(12, 14)).end, Offset(14));
  EXPECT_EQ(ReasonOf(Respond(0, 100, SourceBatch(15, 16))), Reason::kMissedTombstones);
  EXPECT_EQ(ReasonOf(Respond(0, 100, SourceBatch(14, 16, "v", 1))), Reason::kMissedTombstones);
  EXPECT_NE(Respond(0, 100, SourceBatch(15, 16)).problem->message.find("Raise delete.retention.ms"),
            std::string::npos);
  policy_.complete_ms = now_ms_ - 1000;
  EXPECT_EQ(Respond(0, 100, SourceBatch(15, 16)).end, Offset(16));
}

TEST_F(CopyStateTest, RefusesImpossibleHeadersAndOffsets) {
  constexpr int64_t kFar = int64_t{1} << 45;
  std::string old_format = SourceBatch(0, 1);
  old_format[16] = 1;
  for (const std::string& batches :
       {old_format, WithSourceField(SourceBatch(0, 2), 23, 0), WithSourceField(SourceBatch(0, 2), 23, -1),
        SourceBatch(kFar, kFar + 1), SourceBatch(7, 9) + SourceBatch(2, 4)}) {
    ASSERT_FALSE(Begin("", 0, kFar + 1));
    EXPECT_EQ(ReasonOf(Respond(0, kFar + 1, batches)), Reason::kCorruptBatch);
  }
  EXPECT_EQ(Respond(0, kFar + 1, SourceBatch(0, 2) + SourceBatch(1, 3)).end, Offset(2));
  EXPECT_FALSE(Respond(0, INT64_MAX, "").error.ok());
  EXPECT_FALSE(Respond(INT64_MAX, kFar + 1, "").error.ok());
}

TEST_F(CopyStateTest, ReportsOnlyWhatTheResponsesProve) {
  EXPECT_EQ(Report(0, 0).lag_records, -1);
  ASSERT_FALSE(Begin("", 0, 4));
  Respond(0, 4, SourceBatch(0, 4));
  CopyReport report = Report(4, 0);
  EXPECT_TRUE(report.current && report.lag_records == 4 && report.behind_ms == -1 && report.quiet_ms == -1);
  EXPECT_EQ(Report(4, 4).quiet_ms, 0);
  state_.OnUnchanged(now_ms_ + 2000);
  now_ms_ += 3000;
  report = Report(4, 4);
  EXPECT_TRUE(report.lag_records == 0 && report.behind_ms == 1000 && report.quiet_ms == 2000 &&
              report.end_offsets == 4);
  state_.Interrupt();
  state_.OnUnchanged(now_ms_);
  EXPECT_EQ(Report(4, 4).quiet_ms, -1);
  now_ms_ += 10'000;
  report = Report(4, 4);
  EXPECT_TRUE(!report.current && report.behind_ms == 11'000);
}

TEST_F(CopyStateTest, TrustsALeaderOnlyWhileItsFollowersKnowNoSuccessor) {
  const SourcePartition deposed{NodeId(0), 5, {NodeId(1), NodeId(2)}}, successor{NodeId(1), 6, {NodeId(2)}};
  ASSERT_FALSE(Begin("", 0, 4));
  state_.SetLeader(deposed, now_ms_);
  Respond(0, 4, SourceBatch(0, 4));
  state_.OnDescribed(NodeId(1), deposed, now_ms_);
  EXPECT_EQ(Report(4, 4).behind_ms, -1);
  state_.OnDescribed(NodeId(2), deposed, now_ms_);
  EXPECT_EQ(Report(4, 4).behind_ms, 0);

  now_ms_ += 6000;
  state_.OnUnchanged(now_ms_);
  state_.OnDescribed(NodeId(0), deposed, now_ms_);
  state_.OnDescribed(NodeId(1), successor, now_ms_);
  state_.OnDescribed(NodeId(2), deposed, now_ms_);
  EXPECT_EQ(Report(4, 4).behind_ms, 6000);
  EXPECT_EQ(Report(4, 4).quiet_ms, 0);
  now_ms_ += 5000;
  state_.OnUnchanged(now_ms_);
  EXPECT_FALSE(Report(4, 4).current);

  now_ms_ += 1000;
  ASSERT_FALSE(Begin(SourceBatch(0, 4), 0, 6));
  state_.SetLeader(successor, now_ms_);
  Respond(0, 6, SourceBatch(0, 4) + SourceBatch(4, 6));
  // The follower has left the ISR, so it need not respond.
  state_.OnDescribed(NodeId(1), {NodeId(1), 6}, now_ms_);
  EXPECT_EQ(Report(6, 4).behind_ms, 12'000);
  EXPECT_EQ(Report(6, 6).behind_ms, 0);
}

TEST_F(CopyStateTest, ExcusesOneSilentFollowerThatCannotCommitAlone) {
  SourcePartition led{NodeId(0), 5, {NodeId(1), NodeId(2)}, /*all_in_sync=*/true};
  ASSERT_FALSE(Begin("", 0, 4));
  state_.SetLeader(led, now_ms_);
  Respond(0, 4, SourceBatch(0, 4));
  // Follower 1 never responds.
  const auto lag_after_round = [&](bool other_responds, bool needs_two) {
    now_ms_ += 1000;
    state_.OnUnchanged(now_ms_);
    state_.OnDescribed(NodeId(0), led, now_ms_);
    if (other_responds) state_.OnDescribed(NodeId(2), led, now_ms_);
    if (needs_two) state_.OnCommitsNeedTwo(now_ms_);
    return Report(4, 4).behind_ms;
  };
  EXPECT_EQ(lag_after_round(true, /*needs_two=*/false), -1);
  EXPECT_TRUE(state_.AwaitsFollower(now_ms_));
  EXPECT_EQ(lag_after_round(true, true), 0);
  EXPECT_EQ(Report(4, 4).quiet_ms, 1000);
  EXPECT_EQ(lag_after_round(true, /*needs_two=*/false), 1000);
  EXPECT_EQ(lag_after_round(true, true), 0);
  EXPECT_EQ(lag_after_round(/*other_responds=*/false, true), 1000);
  EXPECT_EQ(lag_after_round(true, true), 0);
  led.all_in_sync = false;
  EXPECT_EQ(lag_after_round(true, true), 1000);
  led.all_in_sync = true;
  EXPECT_EQ(lag_after_round(true, true), 0);
  state_.OnDescribed(kNoNode, {NodeId(1), 6}, now_ms_);
  EXPECT_EQ(lag_after_round(true, true), 1000);
}

TEST_F(CopyStateTest, MeasuresTheDelayOfALogThatNeverReachesTheEnd) {
  ASSERT_FALSE(Begin("", 0, 2));
  for (int64_t offset = 0; offset < 10; ++offset, now_ms_ += 100) {
    Respond(0, offset + 2, SourceBatch(offset, offset + 1));
    state_.OnCommitted(Offset(offset + 1), now_ms_);
  }
  EXPECT_EQ(Report(10, 10).behind_ms, 200);
}

TEST(PrepareBatchesTest, WritesTheEpochAndStopsAtTheFirstFault) {
  std::string damaged = SourceBatch(2, 4);
  damaged.back() ^= 1;
  const std::string good = SourceBatch(0, 2, "v", 0, {.codec = kafka::Codec::kZstd});
  for (const std::string& bad :
       {damaged, WithSourceField(SourceBatch(2, 4), 57, 1),
        SourceBatch(2, 3, "v", 0, {.transactional = true}), SourceBatch(2, 3, "v", 0, {.control = true}),
        SourceBatch(2, 3, std::string(1 << 20, 'v'), 0, {.codec = kafka::Codec::kZstd})}) {
    std::string batches = good + bad;
    const PreparedBatches prepared = PrepareBatches(batches, LeaderEpoch(7), 256 << 10);
    EXPECT_EQ(prepared.bytes, good.size());
    EXPECT_FALSE(prepared.status.ok());
    EXPECT_EQ(kafka::RecordBatchView(batches).partition_leader_epoch(), LeaderEpoch(7));
  }
}

TEST(FailoverMarkersTest, AbortsEachOpenTransaction) {
  const TopicId mirror(1, 2);
  const replica::RestoredLog::State local{
      .end_offset = Offset(9),
      .open_transactions = {{ProducerId(4), ProducerEpoch(2)}, {ProducerId(5), ProducerEpoch(0)}}};
  std::string markers = FailoverMarkers(local, mirror, LeaderEpoch(3), 1000);
  EXPECT_TRUE(PrepareBatches(markers, LeaderEpoch(3), 0).status.ok());
  kafka::BatchCursor cursor(markers);
  EXPECT_EQ(cursor.Next()->producer_epoch(), ProducerEpoch(2));
  EXPECT_EQ(kafka::RecordBatchView(cursor.rest()).base_offset(), Offset(10));
  const auto marker = storage::ParseEndTransactionMarker(cursor.rest());
  EXPECT_TRUE(marker && marker->abort && marker->coordinator_epoch == FailoverCoordinatorEpoch(mirror));
}

}  // namespace
}  // namespace dohle::link
