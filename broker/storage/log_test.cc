#include "broker/storage/log.h"

#include "broker/storage/producers/producer_state.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_directory.h"

namespace dohle::storage {
namespace {

using testing::LogFixture;
using testing::MarkerBatch;
using testing::ProducerBatchOf;
using testing::SimpleBatch;

class LogTest : public LogFixture {};

BatchHeader HeaderOf(const std::string& bytes) {
  EXPECT_GE(bytes.size(), kBatchHeaderBytes);
  return bytes.size() < kBatchHeaderBytes ? BatchHeader{} : DecodeBatchHeader(bytes.data());
}

TEST_F(LogTest, AssignsOffsetsAndLeaderEpoch) {
  Open();
  epoch_ = 7;
  EXPECT_EQ(Append(SimpleBatch(3)).first_offset, Offset(0));
  const AppendResult second = Append(SimpleBatch(2));
  EXPECT_EQ(second.first_offset, Offset(3));
  EXPECT_EQ(second.last_offset, Offset(4));
  EXPECT_EQ(log_->log_end_offset(), Offset(5));
  const std::string stored = Read(3);
  EXPECT_EQ(HeaderOf(stored).base_offset, Offset(3));
  EXPECT_EQ(HeaderOf(stored).leader_epoch, LeaderEpoch(7));
  EXPECT_TRUE(BatchCrcMatches(stored));
  EXPECT_EQ(log_->latest_epoch(), LeaderEpoch(7));
  Flush();
  EXPECT_EQ(File("leader-epoch-checkpoint"), "0\n1\n7 0\n");
}

TEST_F(LogTest, StampsLogAppendTime) {
  config_.timestamp_type = TimestampType::kLogAppendTime;
  Open();
  now_ms_ = 77'777;
  EXPECT_EQ(Append(SimpleBatch(1)).log_append_time_ms, 77'777);
  const std::string stored = Read(0);
  EXPECT_TRUE(HeaderOf(stored).log_append_time());
  EXPECT_EQ(HeaderOf(stored).max_timestamp, 77'777);
  EXPECT_TRUE(BatchCrcMatches(stored));
}

TEST_F(LogTest, ReadStartsAtBatchThatContainsOffset) {
  Open();
  const size_t size = SimpleBatch(10).size();
  for (int i = 0; i < 100; ++i) Append(SimpleBatch(10));
  EXPECT_EQ(HeaderOf(Read(555)).base_offset, Offset(550));
  EXPECT_EQ(Read(550).size(), size * 45);
  EXPECT_EQ(Read(550, 1).size(), size) << "at least one batch";
  EXPECT_EQ(Read(550, size * 2 + 5).size(), size * 2 + 5) << "the last batch is truncated, as in Kafka";
  EXPECT_EQ(Read(0, 1 << 20, 20).size(), size * 2) << "up to the high watermark";
  EXPECT_EQ(Read(20, 1 << 20, 20).size(), 0u);
  EXPECT_EQ(Read(1000).size(), 0u);
  EXPECT_EQ(TryRead(1001).status().code(), StatusCode::kOutOfRange);
  EXPECT_EQ(TryRead(-1).status().code(), StatusCode::kOutOfRange);
}

TEST_F(LogTest, LargeReadEndsOnBatchBoundary) {
  Open();
  const std::string batch = SimpleBatch(10'000);
  for (int i = 0; i < 10; ++i) Append(batch);
  ASSERT_GT(batch.size(), 64u * 1024);
  EXPECT_EQ(Read(0, batch.size() * 5 / 2).size(), batch.size() * 2);
  EXPECT_EQ(Read(30'000, batch.size() * 7 / 2).size(), batch.size() * 3);
  EXPECT_EQ(Read(30'000, batch.size() * 3).size(), batch.size() * 3);
  EXPECT_EQ(Read(80'000, batch.size() * 9).size(), batch.size() * 2) << "all remaining batches are returned";
}

TEST_F(LogTest, RollsBySizeAndReadsAcrossSegments) {
  config_.segment_bytes = 4000;
  config_.index_interval_bytes = 500;
  Open();
  const size_t size = SimpleBatch(10).size();
  for (int i = 0; i < 100; ++i) Append(SimpleBatch(10, 1000 + i * 10));
  EXPECT_GT(log_->segment_count(), 3u);
  EXPECT_EQ(log_->size_bytes(), size * 100);
  int64_t offset = 0;
  int reads = 0;
  while (offset < 1000) {
    const std::string bytes = Read(offset);
    for (size_t at = 0; at + kBatchHeaderBytes <= bytes.size();) {
      const BatchHeader header = DecodeBatchHeader(bytes.data() + at);
      ASSERT_EQ(header.base_offset, Offset(offset));
      offset = header.next_offset().value();
      at += static_cast<size_t>(header.size());
    }
    ASSERT_LE(++reads, 100);
  }
}

TEST_F(LogTest, RollsByTime) {
  config_.segment_ms = 5000;
  Open();
  Append(SimpleBatch(1, 1000));
  Append(SimpleBatch(1, 6000));
  EXPECT_EQ(log_->segment_count(), 1u);
  Append(SimpleBatch(1, 6001));
  EXPECT_EQ(log_->segment_count(), 2u);
}

TEST_F(LogTest, RejectsRecordsLargerThanSegment) {
  config_.segment_bytes = 1000;
  Open();
  EXPECT_EQ(Append(SimpleBatch(1, 1, 2000)).rejection, kafka::ErrorCode::kRecordListTooLarge);
  EXPECT_EQ(log_->log_end_offset(), Offset(0));
}

TEST_F(LogTest, CleanRestartKeepsEverything) {
  config_.segment_bytes = 4000;
  config_.index_interval_bytes = 500;
  Open();
  for (int i = 0; i < 100; ++i) Append(SimpleBatch(10, 1000 + i * 10));
  const std::string before = Read(990);
  Restart();
  EXPECT_EQ(log_->log_end_offset(), Offset(1000));
  EXPECT_EQ(log_->recovery_point(), Offset(1000));
  EXPECT_EQ(Read(990), before);
  EXPECT_EQ(HeaderOf(Read(123)).base_offset, Offset(120));
  EXPECT_EQ(Append(SimpleBatch(1)).first_offset, Offset(1000));
}

TEST_F(LogTest, DuplicatesOfTheLastFiveBatchesGetTheirOffsets) {
  Open();
  for (int i = 0; i < 6; ++i) EXPECT_FALSE(Append(ProducerBatchOf(9, 0, i * 2, 2)).duplicate);
  const AppendResult again = Append(ProducerBatchOf(9, 0, 2, 2));
  EXPECT_TRUE(again.duplicate);
  EXPECT_EQ(again.first_offset, Offset(2));
  EXPECT_EQ(again.last_offset, Offset(3));
  EXPECT_EQ(Append(ProducerBatchOf(9, 0, 0, 2)).rejection, kafka::ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(Append(ProducerBatchOf(9, 0, 14, 2)).rejection, kafka::ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(Append(ProducerBatchOf(9, 1, 3, 1)).rejection, kafka::ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(Append(ProducerBatchOf(9, 1, 0, 1)).rejection, kafka::ErrorCode::kNone);
  EXPECT_EQ(Append(ProducerBatchOf(9, 0, 12, 1)).rejection, kafka::ErrorCode::kInvalidProducerEpoch);
  EXPECT_EQ(log_->log_end_offset(), Offset(13));
}

TEST_F(LogTest, RecognisesTheLastBatchesOfThePreviousLeaderAfterManyNewerOnes) {
  Open();
  for (int i = 0; i < 6; ++i) Append(ProducerBatchOf(9, 0, i, 1));
  epoch_ = epoch_ + 1;
  for (int i = 6; i < 20; ++i) Append(ProducerBatchOf(9, 0, i, 1));
  for (const int sequence : {1, 5}) EXPECT_TRUE(Append(ProducerBatchOf(9, 0, sequence, 1)).duplicate);
  for (const int sequence : {0, 6}) {
    EXPECT_EQ(Append(ProducerBatchOf(9, 0, sequence, 1)).rejection,
              kafka::ErrorCode::kOutOfOrderSequenceNumber);
  }
  EXPECT_EQ(log_->log_end_offset(), Offset(20));
}

TEST_F(LogTest, ProducerStateSurvivesRestartAndCrash) {
  config_.segment_bytes = 500;
  Open();
  for (int i = 0; i < 20; ++i) Append(ProducerBatchOf(9, 0, i, 1));
  Restart();
  EXPECT_TRUE(Append(ProducerBatchOf(9, 0, 19, 1)).duplicate);
  EXPECT_EQ(Append(ProducerBatchOf(9, 0, 20, 1)).first_offset, Offset(20));
  Crash();
  EXPECT_TRUE(Append(ProducerBatchOf(9, 0, 20, 1)).duplicate);
  EXPECT_EQ(Append(ProducerBatchOf(9, 0, 22, 1)).rejection, kafka::ErrorCode::kOutOfOrderSequenceNumber);
}

TEST_F(LogTest, FindsTheOffsetOfADuplicateAmongTheBatchesOfOtherProducers) {
  config_.segment_bytes = 500;
  Open();
  for (int i = 0; i < 4; ++i) {
    for (const int producer : {7, 8, 9}) Append(ProducerBatchOf(producer, 0, i * 2, 2));
  }
  Restart();
  EXPECT_EQ(Append(ProducerBatchOf(8, 0, 0, 2)).first_offset, Offset(2));
  EXPECT_EQ(Append(ProducerBatchOf(7, 0, 4, 2)).first_offset, Offset(12));
  // The log has these records, but not in a batch with the same bounds.
  const AppendResult other_bounds = Append(ProducerBatchOf(9, 0, 1, 2));
  EXPECT_TRUE(other_bounds.duplicate);
  EXPECT_EQ(other_bounds.first_offset, kNoOffset);
  EXPECT_EQ(log_->log_end_offset(), Offset(24));
}

// A producer snapshot contains only the last batch of each producer, but a client may retry an older one.
TEST_F(LogTest, DetectsDuplicatesThatTheSnapshotOmits) {
  Open();
  for (int i = 0; i < 4; ++i) Append(ProducerBatchOf(9, 0, i * 2, 2));
  Restart();
  const AppendResult again = Append(ProducerBatchOf(9, 0, 2, 2));
  EXPECT_EQ(again.rejection, kafka::ErrorCode::kNone);
  EXPECT_TRUE(again.duplicate);
  EXPECT_EQ(again.first_offset, Offset(2));
  EXPECT_EQ(again.last_offset, Offset(5));
  EXPECT_EQ(Append(ProducerBatchOf(9, 0, 6, 2)).first_offset, Offset(6));
  EXPECT_EQ(Append(ProducerBatchOf(9, 0, 10, 2)).rejection, kafka::ErrorCode::kOutOfOrderSequenceNumber);
  // Once the log knows as many batches as a producer may have in flight, an older batch is an error again.
  for (int i = 4; i < 9; ++i) Append(ProducerBatchOf(9, 0, i * 2, 2));
  EXPECT_EQ(Append(ProducerBatchOf(9, 0, 4, 2)).rejection, kafka::ErrorCode::kOutOfOrderSequenceNumber);
}

TEST_F(LogTest, TransactionsHoldTheLastStableOffset) {
  Open();
  Append(SimpleBatch(2));
  Append(ProducerBatchOf(1, 0, 0, 3, true));
  Append(ProducerBatchOf(2, 0, 0, 1, true));
  EXPECT_EQ(log_->first_unstable_offset(), Offset(2));
  EXPECT_TRUE(log_->HasOngoingTransaction(ProducerId(1), ProducerEpoch(0)));
  Append(MarkerBatch(1, 0, /*abort=*/true), AppendOrigin::kCoordinator);
  EXPECT_EQ(log_->first_unstable_offset(), Offset(2)) << "until the marker is replicated";
  log_->OnHighWatermark(Offset(7));
  EXPECT_EQ(log_->first_unstable_offset(), Offset(5));
  Append(MarkerBatch(2, 0, /*abort=*/false), AppendOrigin::kCoordinator);
  log_->OnHighWatermark(Offset(8));
  EXPECT_EQ(log_->first_unstable_offset(), std::nullopt);

  ReadOptions options{.offset = Offset(0), .max_bytes = 1 << 20, .upper_bound = Offset(8)};
  options.aborted_transactions = true;
  auto read = log_->Read(options);
  ASSERT_TRUE(read.ok());
  EXPECT_EQ(read->aborted, (std::vector<AbortedTransaction>{{ProducerId(1), Offset(2)}}));
  EXPECT_EQ(File("00000000000000000000.txnindex").size(), 34u);
  EXPECT_EQ(Append(MarkerBatch(1, 0, true, -1), AppendOrigin::kCoordinator).rejection,
            kafka::ErrorCode::kTransactionCoordinatorFenced);
  Crash();
  EXPECT_EQ(File("00000000000000000000.txnindex").size(), 34u)
      << "the rebuilt index has no duplicate entries";
}

TEST_F(LogTest, AnUnreplicatedAbortHoldsTheLastStableOffsetAfterARestart) {
  Open();
  Append(SimpleBatch(2));
  Append(ProducerBatchOf(1, 0, 0, 3, true));
  Append(MarkerBatch(1, 0, /*abort=*/true), AppendOrigin::kCoordinator);
  Restart();
  ASSERT_EQ(log_->first_unstable_offset(), std::nullopt) << "The snapshot lacks completed transactions.";
  log_->RestoreHighWatermark(Offset(5));
  EXPECT_EQ(log_->first_unstable_offset(), Offset(2));
  log_->OnHighWatermark(Offset(6));
  EXPECT_EQ(log_->first_unstable_offset(), std::nullopt);
}

TEST_F(LogTest, TornTailIsCutOff) {
  Open();
  for (int i = 0; i < 10; ++i) Append(SimpleBatch(1));
  Flush();
  const std::string torn = SimpleBatch(5);
  Append(SimpleBatch(1));
  const std::string path = LogPath() + "/00000000000000000000.log";
  auto file = directory_.file_system().Open(path, env::OpenMode::kReadWrite);
  ASSERT_TRUE((*file)->WriteAt(log_->size_bytes(), std::string_view(torn).substr(0, torn.size() - 3)).ok());
  Crash();
  EXPECT_EQ(log_->log_end_offset(), Offset(11));
  EXPECT_EQ((*file)->Size().value(), log_->size_bytes());
  EXPECT_EQ(Append(SimpleBatch(1)).first_offset, Offset(11));
}

TEST_F(LogTest, IgnoresTornIndexOfPreviousSegment) {
  now_ms_ = 1'700'000'000'000;
  Open();
  Append(SimpleBatch(10, now_ms_));
  Flush();  // The segment is still active, so its indexes are not synced.
  ASSERT_TRUE(log_->MaybeRoll(now_ms_, /*force=*/true).ok());
  ASSERT_EQ(File("00000000000000000000.timeindex").size(), 12u);
  auto times =
      directory_.file_system().Open(LogPath() + "/00000000000000000000.timeindex", env::OpenMode::kReadWrite);
  // This simulates a power failure that tears the entry, whose timestamp then appears to be 40 days old.
  ASSERT_TRUE((*times)->WriteAt(4, std::string(8, '\0')).ok());
  Crash();
  EXPECT_EQ(*log_->ApplyRetention(now_ms_, log_->log_end_offset()), 0);
  EXPECT_EQ(HeaderOf(Read(0)).base_offset, Offset(0));
}

TEST_F(LogTest, RecoveryReadsFromTheRecoveryPointOnly) {
  config_.index_interval_bytes = 200;
  Open();
  for (int i = 0; i < 100; ++i) Append(SimpleBatch(1));
  Flush();
  for (int i = 0; i < 10; ++i) Append(SimpleBatch(1));
  // Recovery finds only the damage above the recovery point. Readers detect the damage below it.
  const size_t size = SimpleBatch(1).size();
  auto file =
      directory_.file_system().Open(LogPath() + "/00000000000000000000.log", env::OpenMode::kReadWrite);
  ASSERT_TRUE((*file)->WriteAt(size * 20 - 2, "XX").ok());
  ASSERT_TRUE((*file)->WriteAt(size * 106 - 2, "XX").ok());
  Crash();
  EXPECT_EQ(log_->log_end_offset(), Offset(105));
}

TEST_F(LogTest, MissingIndexesAreRebuilt) {
  config_.segment_bytes = 4000;
  config_.index_interval_bytes = 500;
  Open();
  for (int i = 0; i < 100; ++i) Append(SimpleBatch(10, 1000 + i * 10));
  ASSERT_TRUE(log_->Close().ok());
  const std::string index = File("00000000000000000000.index");
  const std::string times = File("00000000000000000000.timeindex");
  EXPECT_GT(index.size(), 8u);
  ASSERT_TRUE(directory_.file_system().Remove(LogPath() + "/00000000000000000000.index").ok());
  Open(true, 1000);
  EXPECT_EQ(HeaderOf(Read(77)).base_offset, Offset(70));
}

TEST_F(LogTest, ReadRebuildsWrongIndex) {
  config_.index_interval_bytes = 500;
  Open();
  for (int i = 0; i < 100; ++i) Append(SimpleBatch(10));
  ASSERT_TRUE(log_->Close().ok());
  auto file =
      directory_.file_system().Open(LogPath() + "/00000000000000000000.index", env::OpenMode::kReadWrite);
  std::string entry;
  testing::AppendBig<int32_t>(entry, 500);
  testing::AppendBig<int32_t>(entry, 777);
  for (uint64_t at = 0; at + 8 < (*file)->Size().value(); at += 8)
    ASSERT_TRUE((*file)->WriteAt(at, entry).ok());
  Open(true, 1000);
  EXPECT_EQ(HeaderOf(Read(777)).base_offset, Offset(770));
  EXPECT_EQ(HeaderOf(Read(505)).base_offset, Offset(500));
}

TEST_F(LogTest, FindsOffsetsByTimestamp) {
  config_.segment_bytes = 4000;
  config_.index_interval_bytes = 500;
  Open();
  epoch_ = 3;
  for (int i = 0; i < 100; ++i) Append(SimpleBatch(10, 1000 + i * 100));
  const auto find = [&](int64_t timestamp) {
    return log_->OffsetForTimestamp(timestamp, Offset(1000)).value();
  };
  EXPECT_EQ(find(0), (TimestampedOffset{1000, Offset(0), LeaderEpoch(3)}));
  EXPECT_EQ(find(1503), (TimestampedOffset{1503, Offset(53), LeaderEpoch(3)}));
  EXPECT_EQ(find(1510), (TimestampedOffset{1600, Offset(60), LeaderEpoch(3)}));
  EXPECT_EQ(find(99'999'999), std::nullopt);
  EXPECT_EQ(log_->MaxTimestamp().value(), (TimestampedOffset{10'909, Offset(999), LeaderEpoch(3)}));
}

TEST_F(LogTest, MaxTimestampCoversExactlyTheVisibleRecords) {
  config_.segment_bytes = 600;
  config_.index_interval_bytes = 100;
  Open();
  std::vector<int64_t> timestamps_ms;
  for (int i = 0; i < 20; ++i) {
    testing::TestBatch batch;
    for (int j = 0; j < 3; ++j) {
      timestamps_ms.push_back(1000 + (3 * i + j) * 37 % 53);
      batch.records.push_back({.value = "v", .timestamp_ms = timestamps_ms.back()});
    }
    Append(testing::Encode(batch));
  }
  for (int64_t start = 0; start <= 60; ++start) {
    ASSERT_TRUE(log_->AdvanceLogStartOffset(Offset(start)).ok());
    EXPECT_FALSE(log_->MaxTimestamp(Offset(start)).value().has_value());
    for (int64_t end = start + 1; end <= 60; ++end) {
      const auto newest = std::max_element(timestamps_ms.begin() + start, timestamps_ms.begin() + end);
      const TimestampedOffset expected{*newest, Offset(newest - timestamps_ms.begin()), LeaderEpoch(0)};
      ASSERT_EQ(log_->MaxTimestamp(Offset(end)).value(), expected) << start << " to " << end;
    }
  }
}

TEST_F(LogTest, AcceptsAppendsAfterTruncation) {
  config_.segment_bytes = 4000;
  config_.index_interval_bytes = 500;
  Open();
  for (int i = 0; i < 100; ++i) {
    epoch_ = i / 10;
    Append(SimpleBatch(10, 1000 + i * 10));
  }
  ASSERT_TRUE(log_->TruncateTo(Offset(515)).ok());
  EXPECT_EQ(log_->log_end_offset(), Offset(510)) << "the whole batch that contains the offset is removed";
  EXPECT_EQ(log_->latest_epoch(), LeaderEpoch(5));
  // This epoch starts without any record, so the next leader does not know it.
  ASSERT_TRUE(log_->AssignEpochStart(LeaderEpoch(77), Offset(510)).ok());
  ASSERT_TRUE(log_->TruncateTo(Offset(511)).ok());
  EXPECT_EQ(log_->latest_epoch(), LeaderEpoch(77));
  ASSERT_TRUE(log_->TruncateTo(Offset(510)).ok());
  EXPECT_EQ(log_->latest_epoch(), LeaderEpoch(5));
  ASSERT_TRUE(log_->TruncateTo(Offset(0)).ok());
  EXPECT_EQ(log_->log_end_offset(), Offset(0));
  EXPECT_EQ(log_->size_bytes(), 0u);
  EXPECT_EQ(Append(SimpleBatch(1)).first_offset, Offset(0));
  ASSERT_TRUE(log_->TruncateFullyAndStartAt(Offset(5000)).ok());
  EXPECT_EQ(log_->log_start_offset(), Offset(5000));
  EXPECT_EQ(Append(SimpleBatch(1)).first_offset, Offset(5000));
  Crash();
  EXPECT_EQ(log_->log_start_offset(), Offset(5000));
  EXPECT_EQ(log_->log_end_offset(), Offset(5001));
}

// Otherwise, the background flush would select the same flushed log again and again.
TEST_F(LogTest, FlushedBytesDoNotCountAsUnflushed) {
  Open();
  for (int i = 0; i < 3; ++i) Append(SimpleBatch(10));
  Flush();
  Crash();
  EXPECT_EQ(log_->unflushed_bytes(), 0U) << "recovery has already read these bytes";
  Append(SimpleBatch(1));
  EXPECT_EQ(log_->unflushed_bytes(), SimpleBatch(1).size());
  ASSERT_TRUE(log_->TruncateTo(Offset(30)).ok());
  EXPECT_EQ(log_->unflushed_bytes(), 0U);
  Append(SimpleBatch(1));
  EXPECT_EQ(log_->unflushed_bytes(), SimpleBatch(1).size());
}

TEST_F(LogTest, TruncationIntoTheFirstBatchOfAnEpochForgetsTheEpoch) {
  Open();
  epoch_ = 1;
  Append(SimpleBatch(10));
  epoch_ = 2;
  Append(SimpleBatch(10));
  ASSERT_TRUE(log_->TruncateTo(Offset(13)).ok());
  EXPECT_EQ(log_->log_end_offset(), Offset(10));
  EXPECT_EQ(log_->latest_epoch(), LeaderEpoch(1));
  EXPECT_EQ(Append(SimpleBatch(1)).first_offset, Offset(10));
}

TEST_F(LogTest, TruncationDoesNotRestoreDeletedRecords) {
  Open();
  epoch_ = 1;
  Append(SimpleBatch(10));
  Append(SimpleBatch(10));
  ASSERT_TRUE(log_->AdvanceLogStartOffset(Offset(12)).ok());
  ASSERT_TRUE(log_->TruncateTo(Offset(15)).ok());
  EXPECT_EQ(log_->log_start_offset(), Offset(12));
  EXPECT_EQ(log_->log_end_offset(), Offset(12));
  EXPECT_EQ(log_->latest_epoch(), kNoLeaderEpoch);
  EXPECT_EQ(Append(SimpleBatch(1)).first_offset, Offset(12));
  EXPECT_EQ(HeaderOf(Read(12)).base_offset, Offset(12));
}

TEST_F(LogTest, FollowerAppendsBatchesAsLeaderStoredThem) {
  Open();
  testing::TestBatch batch;
  batch.base_offset = Offset(10);
  batch.leader_epoch = LeaderEpoch(4);
  batch.records = {{.value = "a"}, {.value = "b"}};
  std::string bytes = testing::Encode(batch);
  const std::string first = bytes;
  batch.base_offset = Offset(20);  // Compaction leaves gaps.
  bytes += testing::Encode(batch);
  const size_t whole = bytes.size();
  bytes += first.substr(0, 30);
  auto result = log_->AppendReplicated(bytes, now_ms_);
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(result->bytes, whole);
  EXPECT_EQ(log_->log_end_offset(), Offset(22));
  EXPECT_EQ(log_->latest_epoch(), LeaderEpoch(4));
  EXPECT_EQ(HeaderOf(Read(15)).base_offset, Offset(20));
  EXPECT_EQ(log_->AppendReplicated(first, now_ms_).status().code(), StatusCode::kInvalidArgument);
  std::string corrupt = first;
  kafka::StoreBigEndian<int64_t>(corrupt.data(), 22);
  corrupt.back() = 'x';
  EXPECT_EQ(log_->AppendReplicated(corrupt, now_ms_).status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(log_->log_end_offset(), Offset(22));
}

// The file has the size of a snapshot with 1.5 million producers. It contains only zeros, which is cheaper to
// create and is rejected only after the whole file has been read.
TEST_F(LogTest, LoadsLogWithVeryLargeProducerSnapshot) {
  Open();
  Append(ProducerBatchOf(9, 0, 0, 5));
  ASSERT_TRUE(log_->Close().ok());
  const std::string path = LogPath() + "/00000000000000000005.snapshot";
  {
    auto file = file_system_->Open(path, env::OpenMode::kReadWrite);
    ASSERT_TRUE(file.ok()) << file.status();
    ASSERT_TRUE((*file)->Truncate(0).ok());
    ASSERT_TRUE((*file)->Truncate((uint64_t{64} << 20) + 1).ok());
  }
  const Status opened = TryOpen(true, 5);
  ASSERT_TRUE(opened.ok()) << opened;
  EXPECT_TRUE(log_->KnowsProducer(ProducerId(9))) << "the producer is restored from its batch";
}

TEST_F(LogTest, RetentionByTimeSizeAndStartOffset) {
  config_.segment_bytes = 4000;
  config_.retention_ms = 1000;
  Open();
  for (int i = 0; i < 100; ++i) Append(SimpleBatch(10, 1000 + i * 10));
  const size_t segments = log_->segment_count();
  EXPECT_EQ(log_->ApplyRetention(1'500, Offset(1000)).value(), 0);
  EXPECT_EQ(log_->ApplyRetention(1'000'000, Offset(0)).value(), 0)
      << "records above the high watermark are retained";
  EXPECT_EQ(log_->ApplyRetention(2'200, Offset(1000)).value(), 1);
  EXPECT_GT(log_->log_start_offset(), Offset(0));
  EXPECT_EQ(log_->TakeDeletedFiles().size(), 3u);

  config_.retention_ms = -1;
  log_->set_config(std::make_shared<LogConfig>(config_));
  ASSERT_TRUE(log_->AdvanceLogStartOffset(Offset(995)).ok());
  EXPECT_TRUE(log_->needs_log_start_checkpoint());
  EXPECT_EQ(log_->ApplyRetention(2'500, Offset(1000)).value(), static_cast<int>(segments) - 2);
  EXPECT_EQ(log_->log_start_offset(), Offset(995));
  EXPECT_EQ(TryRead(990).status().code(), StatusCode::kOutOfRange);
  EXPECT_EQ(HeaderOf(Read(995)).base_offset, Offset(990));

  config_.retention_bytes = 0;
  log_->set_config(std::make_shared<LogConfig>(config_));
  EXPECT_EQ(log_->ApplyRetention(2'500, Offset(1000)).value(), 1);
  EXPECT_EQ(log_->size_bytes(), 0u) << "the active segment was rolled and deleted";
  EXPECT_EQ(log_->log_start_offset(), Offset(1000));
  Crash();
  EXPECT_EQ(log_->log_end_offset(), Offset(1000));
}

TEST_F(LogTest, RebuildsLostLeaderEpochsFromBatches) {
  config_.segment_bytes = 1000;
  Open();
  for (epoch_ = 3; epoch_ < 30; epoch_ += 5) Append(SimpleBatch(10));
  Flush();
  auto file =
      directory_.file_system().Open(LogPath() + "/leader-epoch-checkpoint", env::OpenMode::kReadWrite);
  ASSERT_TRUE((*file)->Truncate(0).ok());
  Crash();
  EXPECT_EQ(log_->EndOffsetForEpoch(LeaderEpoch(9)), (EpochEnd{LeaderEpoch(8), Offset(20)}));
  EXPECT_EQ(log_->latest_epoch(), LeaderEpoch(28));
}

TEST_F(LogTest, AnIdleLogHoldsNoFiles) {
  Open();
  Append(SimpleBatch(1));
  log_->CloseIdleFiles();
  log_->CloseIdleFiles();
  EXPECT_EQ(Read(0).size(), SimpleBatch(1).size());
  EXPECT_EQ(Append(SimpleBatch(1)).first_offset, Offset(1));
}

}  // namespace
}  // namespace dohle::storage
