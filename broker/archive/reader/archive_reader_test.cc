#include "broker/archive/reader/archive_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "broker/archive/reader/testing/test_archive.h"
#include "broker/storage/testing/test_batches.h"
#include "lib/env/memory_file.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/env/sleep.h"

namespace dohle::archive {
namespace {

using storage::ReadOptions;
using storage::ReadResult;

constexpr uint64_t kMiB = 1 << 20;

PartitionId Numbered(int index) { return {TopicId(1, 2), PartitionIndex(index)}; }

std::string_view BytesOf(const ReadResult& result) { return env::BytesInMemory(result.records); }

int64_t EndOf(const StatusOr<ReadResult>& result) {
  EXPECT_TRUE(result.ok()) << result.status();
  int64_t end = -1;
  for (kafka::BatchCursor cursor(BytesOf(result.value())); const auto batch = cursor.Next();)
    end = batch->next_offset().value();
  return end;
}

// Returns a segment with one batch for each offset, whose timestamp is the offset.
storage::SegmentExport SegmentOf(int64_t base, int64_t end, size_t value_bytes = 100, int epoch = 0) {
  std::string bytes;
  for (int64_t offset = base; offset < end; ++offset) {
    std::string batch = storage::testing::SimpleBatch(1, offset, value_bytes);
    kafka::SetBaseOffset(batch.data(), Offset(offset));
    kafka::SetPartitionLeaderEpoch(batch.data(), LeaderEpoch(epoch));
    bytes += batch;
  }
  const env::FileSlice slice{std::make_shared<env::MemoryFile>(bytes), 0, bytes.size()};
  return {Offset(base), Offset(end), slice, false, {{LeaderEpoch(epoch), Offset(base)}}};
}

env::Task<void> RunInline(storage::RemoteSearch::Step step) {
  step(INT32_MAX);
  co_return;
}

class ArchiveReaderTest : public testing::Test {
 protected:
  ArchiveReaderTest() { UseCache(128 * kMiB); }
  ~ArchiveReaderTest() override {
    archive_.store->Stop();
    EXPECT_TRUE(env::RunInWorld(world_, executor_, reader_->Stop()));
    node_.Crash(env::SimNode::CrashKind::kProcess);
  }

  void UseCache(uint64_t bytes) {
    reader_.emplace(node_.env(), *archive_.store, archive_, ReaderOptions{bytes, [this] { return rate_; }});
  }
  template <typename T>
  T Run(env::Task<T> task) {
    return env::RunInWorld(world_, executor_, std::move(task)).value();
  }
  storage::RemoteReadPlan Plan(int partition, ReadOptions options) {
    return {reader_->Open(Numbered(partition)), options, Offset(local_start_), epochs_};
  }
  // Reads like a client, which repeats a fetch that has timed out.
  env::Task<StatusOr<ReadResult>> Fetch(storage::RemoteReadPlan plan) {
    while (true) {
      const auto ready = std::make_shared<env::OneShot<bool>>();
      DOHLE_CO_ASSIGN_OR_RETURN(const std::optional<ReadResult> result, plan.source->TryRead(plan, ready));
      max_cache_bytes_ = std::max(max_cache_bytes_, reader_->stats().cache_bytes);
      if (result) co_return *result;
      co_await ready->WaitFor(absl::Milliseconds(500));
    }
  }
  env::Task<StatusOr<ReadResult>> Fetch(int partition, int64_t offset) {
    return Fetch(Plan(partition, {Offset(offset), kMiB, Offset(INT64_MAX)}));
  }
  StatusOr<ReadResult> Read(int64_t offset) { return Run(Fetch(0, offset)); }
  // Reads all remote records, and returns how long that took.
  env::Task<absl::Duration> Consume(int partition, absl::Duration pause = absl::ZeroDuration()) {
    const env::MonotonicTime began = node_.env().clock.Now();
    for (int64_t offset = 0; offset < local_start_;) {
      offset = EndOf(co_await Fetch(partition, offset));
      co_await env::Sleep(pause);
    }
    co_return node_.env().clock.Now() - began;
  }
  storage::TimestampSearch::Result Search(int64_t timestamp_ms, bool newest, Offset start = Offset(0),
                                          Offset upper = Offset(INT64_MAX)) {
    const storage::RemoteReadPlan plan = Plan(0, {start, 0, upper});
    return Run(plan.source->Search(plan, {timestamp_ms, newest, absl::Seconds(1), &RunInline}));
  }
  uint64_t StoredBytes() {
    uint64_t bytes = 0;
    for (const auto& [key, object] : archive_.bucket.objects()) bytes += object.size();
    return bytes;
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("broker");
  env::Executor& executor_ = *node_.env().executors.front();
  TestArchive archive_{world_};
  object_store::SimRequestCounts& counts_ = archive_.bucket.counts();
  std::optional<ArchiveReader> reader_;
  std::vector<storage::EpochStart> epochs_{{LeaderEpoch(0), Offset(0)}};
  int64_t local_start_ = 20;
  double rate_ = -1;
  uint64_t max_cache_bytes_ = 0;
};

class GeneratedLogTest : public ArchiveReaderTest, public testing::WithParamInterface<int> {
 protected:
  // Builds a log with unordered timestamps, interleaved transactions and several epochs, and archives all of it.
  GeneratedLogTest() {
    storage::LogOpenOptions options;
    options.file_system = &node_.env().file_system;
    options.directory = "/t-0";
    options.config = std::make_shared<const storage::LogConfig>();
    EXPECT_TRUE(options.file_system->CreateDirectories(options.directory).ok());
    log_ = storage::Log::Open(options).value();
    std::vector<Offset> bounds{Offset(0)};
    int32_t sequences[3] = {};
    for (int i = 0, epoch = 0; i < 200; ++i) {
      epoch += Below(30) == 0;
      storage::testing::TestBatch batch;
      for (int n = 1 + Below(5); n > 0; --n)
        batch.records.push_back({.value = std::string(Below(80), 'v'), .timestamp_ms = 900 + i + Below(150)});
      const int producer = Below(5);
      const bool marker = producer < 3 && Below(3) == 0;
      if (producer < 3 && !marker) {
        batch.attributes = kafka::kTransactionalBit;
        batch.producer_id = ProducerId(producer);
        batch.producer_epoch = ProducerEpoch(0);
        batch.base_sequence = sequences[producer];
        sequences[producer] += static_cast<int32_t>(batch.records.size());
      }
      std::string bytes = marker ? storage::testing::MarkerBatch(producer, 0, Below(2) == 0) : Encode(batch);
      const auto origin = marker ? storage::AppendOrigin::kCoordinator : storage::AppendOrigin::kClient;
      EXPECT_TRUE(log_->Append(bytes, origin, LeaderEpoch(epoch), 1000).ok());
      if (Below(25) > 0 && i < 199) continue;
      EXPECT_TRUE(log_->MaybeRoll(1000, /*force=*/true).ok());
      bounds.push_back(log_->log_end_offset());
    }
    for (size_t i = 1; i < bounds.size(); ++i)
      archive_.Add(Numbered(0), *log_, bounds[i - 1], bounds[i], Below(1500));
    EXPECT_TRUE(log_->AdvanceLogStartOffset(Offset(start_)).ok());
    epochs_ = log_->epochs().entries();
    local_start_ = bounds.back().value();
  }

  int Below(int64_t limit) { return static_cast<int>(random_() % limit); }
  Offset AnyOffset() { return Offset(start_ + Below(local_start_ - start_)); }

  std::mt19937 random_{static_cast<uint32_t>(GetParam())};
  const int start_ = Below(150);
  std::unique_ptr<storage::Log> log_;
};

TEST_P(GeneratedLogTest, ReadsEqualThoseOfTheLocalLogDespiteFaults) {
  object_store::SimBucketFaults& faults = archive_.bucket.faults();
  faults.error = faults.corrupt_read = faults.short_read = 0.1;
  size_t aborted = 0;
  for (int i = 0; i < 200; ++i) {
    if (Below(20) == 0) world_.RunFor(absl::Minutes(1));
    ReadOptions options{AnyOffset(), static_cast<uint64_t>(Below(3000)), Offset(0), Below(2) == 0, true};
    options.upper_bound = options.offset + Below(60);
    StatusOr<ReadResult> remote;
    while (!(remote = Run(Fetch(Plan(0, options)))).ok()) {
      ASSERT_TRUE(absl::IsUnavailable(remote.status()) && reader_->stats().errors < 1000) << remote.status();
      world_.RunFor(absl::Seconds(1));
    }
    ReadResult local = log_->Read(options).value();
    ASSERT_EQ(remote->records.length == 0, local.records.length == 0 || local.first_batch_incomplete);
    if (remote->records.length == 0) continue;
    // A remote read has no partial batch, and ends early at a block that is not cached.
    ASSERT_LE(remote->records.length, local.records.length);
    options.upper_bound = Offset(EndOf(remote));
    local = log_->Read(options).value();
    ASSERT_EQ(BytesOf(*remote), storage::ReadIntoMemory(local.records).value());
    ASSERT_EQ(remote->aborted, local.aborted);
    aborted += local.aborted.size();
  }
  EXPECT_GT(aborted, 0u);
  EXPECT_GT(reader_->stats().errors, 0u);
}

TEST_P(GeneratedLogTest, SearchesEqualThoseOfTheLocalLog) {
  for (int i = 0; i < 100; ++i) {
    const Offset upper = AnyOffset() + 1;
    const int64_t timestamp_ms = 880 + Below(400);
    ASSERT_EQ(Search(timestamp_ms, false, Offset(start_), upper).value(),
              log_->OffsetForTimestamp(timestamp_ms, upper).value());
    ASSERT_EQ(Search(0, true, Offset(start_), upper).value(), log_->MaxTimestamp(upper).value());
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, GeneratedLogTest, testing::Range(0, 20));

TEST_F(ArchiveReaderTest, MissingRecordsAreAnErrorUntilTheCatalogHasThem) {
  archive_.Add(Numbered(0), SegmentOf(0, 10));
  EXPECT_EQ(EndOf(Read(0)), 10);
  EXPECT_TRUE(absl::IsUnavailable(Search(15, false).status()));
  EXPECT_TRUE(absl::IsUnavailable(Search(0, true).status()));
  archive_.Add(Numbered(0), SegmentOf(10, 20));
  archive_.refresh_failure = absl::OutOfRangeError("no controller");
  EXPECT_TRUE(absl::IsUnavailable(Read(10).status()));
  EXPECT_THAT(reader_->stats().last_error.ToString(), testing::HasSubstr("no controller"));
  archive_.refresh_failure = OkStatus();
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(EndOf(Read(10)), 20);
  EXPECT_TRUE(reader_->stats().last_error.ok());
}

TEST_F(ArchiveReaderTest, RefreshesTheCatalogIfAnObjectIsMissing) {
  archive_.Add(Numbered(0), SegmentOf(0, 10));
  ASSERT_TRUE(Run(archive_.Refresh()).ok());
  archive_.logs.clear();
  archive_.bucket.objects().clear();
  archive_.Add(Numbered(0), SegmentOf(0, 20));
  EXPECT_EQ(EndOf(Read(0)), 20);
}

TEST_F(ArchiveReaderTest, NeverReturnsDivergedOrTruncatedRecords) {
  archive_.Add(Numbered(0), SegmentOf(0, 20));
  epochs_.push_back({LeaderEpoch(1), Offset(5)});
  EXPECT_EQ(EndOf(Read(0)), 5);
  EXPECT_FALSE(Read(6).ok());
  EXPECT_FALSE(Search(7, false).ok());
  archive_.logs[Numbered(0)].chunks[0].end_offset = Offset(5);
  const storage::SegmentExport replacement = SegmentOf(5, 20, 7, 1);
  archive_.Add(Numbered(0), replacement);
  EXPECT_EQ(BytesOf(Read(5).value()), env::BytesInMemory(replacement.records));
  EXPECT_EQ(EndOf(Read(0)), 5);
  EXPECT_EQ(Search(7, false).value().value().leader_epoch, LeaderEpoch(1));
}

TEST_F(ArchiveReaderTest, DamageAffectsOnlyItsBlockAndIsNotDownloadedInALoop) {
  const storage::SegmentExport segment = SegmentOf(0, 20);
  archive_.Add(Numbered(0), segment, /*block_bytes=*/1)[segment.records.length / 2 + 100] ^= 1;
  EXPECT_EQ(EndOf(Read(0)), 10);
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(absl::IsUnavailable(Read(10).status()));
  EXPECT_EQ(counts_.gets, 4);
  EXPECT_EQ(EndOf(Read(11)), 20);
  EXPECT_TRUE(absl::IsDataLoss(reader_->stats().last_error));
}

TEST_F(ArchiveReaderTest, ConsumersAndRecallPassTheGapsOfCompaction) {
  storage::SegmentExport segment = SegmentOf(3, 5);
  archive_.Add(Numbered(0), {Offset(0), Offset(10), segment.records, true, epochs_, {}, "snapshot"});
  archive_.Add(Numbered(0), {Offset(10), Offset(30), {}, true});
  EXPECT_EQ(EndOf(Read(0)), 5);
  EXPECT_EQ(EndOf(Read(5)), 10);
  EXPECT_EQ(EndOf(Read(10)), local_start_);
  std::string recalled;
  for (Offset offset(0); offset < Offset(20);) {
    const DownloadedBatches batches =
        Run(reader_->Download(Numbered(0), offset, Offset(20), epochs_)).value();
    recalled += batches.records;
    offset = batches.end_offset;
  }
  EXPECT_EQ(recalled, env::BytesInMemory(segment.records));
  const Chunk first = archive_.logs[Numbered(0)].chunks[0];
  EXPECT_EQ(Run(reader_->DownloadFooter(Numbered(0), first)).value().producer_snapshot, "snapshot");
  archive_.bucket.objects()[ChunkKey(Numbered(0), first)].back() ^= 1;
  EXPECT_FALSE(Run(reader_->DownloadFooter(Numbered(0), first)).ok());
}

TEST_F(ArchiveReaderTest, ReadersShareASlowDownloadAndAnIdleCacheIsFreed) {
  archive_.Add(Numbered(0), SegmentOf(0, 20));
  archive_.SetDelay(absl::Seconds(5));
  EXPECT_TRUE(absl::IsDeadlineExceeded(Search(3, false).status()));
  const auto other = env::Begin(executor_, Fetch(0, 7));
  EXPECT_EQ(EndOf(Read(0)), 20);
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(EndOf(other->value()), 20);
  EXPECT_EQ(counts_.total(), 2);
  EXPECT_EQ(reader_->stats().cache_bytes, 0u);
}

TEST_F(ArchiveReaderTest, ReadsAheadAcrossChunks) {
  local_start_ = 1280;
  for (int base = 0; base < local_start_; base += 80)
    archive_.Add(Numbered(0), SegmentOf(base, base + 80, 100'000));
  // Readers that have left must not reduce the window.
  archive_.Add(Numbered(1), SegmentOf(0, 50));
  for (int i = 49; i >= 0; --i) EXPECT_TRUE(Run(Fetch(Plan(1, {Offset(i), 1, Offset(INT64_MAX)}))).ok());
  world_.RunFor(absl::Seconds(1));
  // Without read-ahead, the 128 MB would take more than 140 round trips.
  EXPECT_LT(Run(Consume(0)), 20 * absl::Milliseconds(30));
  EXPECT_EQ(counts_.downloaded_bytes, StoredBytes());
}

TEST_F(ArchiveReaderTest, AHundredConsumersDoNotThrashASmallCache) {
  UseCache(8 * kMiB);
  const storage::SegmentExport segment = SegmentOf(0, 20, 60'000);
  std::vector<env::Outcome<absl::Duration>> consumers;
  consumers.reserve(100);
  for (int i = 0; i < 100; ++i) archive_.Add(Numbered(i), segment);
  for (int i = 0; i < 100; ++i) consumers.push_back(env::Begin(executor_, Consume(i, absl::Milliseconds(i))));
  world_.RunFor(absl::Seconds(3));
  for (const auto& consumer : consumers) EXPECT_TRUE(consumer->has_value());
  EXPECT_LE(max_cache_bytes_, 8 * kMiB);
  EXPECT_EQ(counts_.downloaded_bytes, StoredBytes());
}

TEST_F(ArchiveReaderTest, StalledClientsDoNotStarveTheOthers) {
  UseCache(8 * kMiB);
  const storage::SegmentExport segment = SegmentOf(0, 20, 120'000);
  std::vector<ReadResult> unsent;
  for (int i = 0; i <= 20; ++i) archive_.Add(Numbered(i), segment);
  for (int i = 1; i <= 20; ++i) {
    unsent.push_back(Run(Fetch(i, 0)).value());
    unsent.push_back(Run(Fetch(i, EndOf(unsent.back()))).value());
    const storage::RemoteReadPlan abandoned = Plan(i, {Offset(19), kMiB, Offset(20)});
    EXPECT_TRUE(abandoned.source->TryRead(abandoned, std::make_shared<env::OneShot<bool>>()).ok());
  }
  EXPECT_LT(Run(Consume(0)), absl::Seconds(3));
  EXPECT_LE(Read(0).value().records.length, kMiB / 4);
  EXPECT_LE(max_cache_bytes_, 8 * kMiB);
}

TEST_F(ArchiveReaderTest, ReadsBatchesThatAreLargerThanTheCache) {
  UseCache(10'000);
  for (int base = 0; base < 20; base += 5) archive_.Add(Numbered(0), SegmentOf(base, base + 5, 300'000));
  EXPECT_LT(Run(Consume(0)), absl::Seconds(2));
}

TEST_F(ArchiveReaderTest, FollowsAChangingQuota) {
  for (int i = 0; i < 2; ++i) archive_.Add(Numbered(i), SegmentOf(0, 20, 500'000));
  rate_ = 1e6;
  EXPECT_NEAR(absl::ToDoubleSeconds(Run(Consume(0))), 9, 2);
  rate_ = 1;
  const auto throttled = env::Begin(executor_, Consume(1));
  world_.RunFor(absl::Minutes(5));
  EXPECT_FALSE(throttled->has_value());
  rate_ = -1;
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(throttled->has_value());
}

TEST_F(ArchiveReaderTest, OneAddressCannotKeepOthersFromDownloading) {
  constexpr int kPartitions = 10'050;
  local_start_ = 2;
  for (int i = 0; i <= kPartitions; ++i) archive_.Add(Numbered(i), SegmentOf(0, 2));
  rate_ = 2000;
  const auto ready = std::make_shared<env::OneShot<bool>>();
  const auto flood = [&]() -> env::Task<int> {
    int refused = 0;
    for (int i = 0; i < 2 * kPartitions; ++i) {
      storage::RemoteReadPlan plan = Plan(1 + i / 2, {Offset(i % 2), kMiB, Offset(2)});
      plan.client = "10.0.0.1";
      refused += !plan.source->TryRead(plan, ready).ok();
    }
    co_return refused;
  };
  EXPECT_GT(Run(flood()), 0);
  world_.RunFor(absl::Milliseconds(100));
  storage::RemoteReadPlan plan = Plan(0, {Offset(0), kMiB, Offset(2)});
  plan.client = "10.0.0.2";
  const env::MonotonicTime began = node_.env().clock.Now();
  EXPECT_EQ(EndOf(Run(Fetch(plan))), 2);
  EXPECT_LT(node_.env().clock.Now() - began, absl::Seconds(5));
}

TEST_F(ArchiveReaderTest, ALogOutlivesItsReader) {
  archive_.Add(Numbered(0), SegmentOf(0, 20));
  const auto waiting = env::Begin(executor_, Fetch(0, 0));
  const storage::RemoteReadPlan plan = Plan(0, {Offset(0), kMiB, Offset(20)});
  world_.RunFor(absl::Milliseconds(10));
  ASSERT_TRUE(env::RunInWorld(world_, executor_, reader_->Stop()));
  UseCache(kMiB);
  EXPECT_TRUE(absl::IsUnavailable(Run(Fetch(plan)).status()));
  EXPECT_TRUE(absl::IsUnavailable(waiting->value().status()));
}

}  // namespace
}  // namespace dohle::archive
