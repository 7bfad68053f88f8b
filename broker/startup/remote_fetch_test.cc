// Tests Fetch and ListOffsets on partitions whose offsets 0 to 9 are remote, and whose offsets 10 to 12 are local.
#include "broker/archive/reader/testing/test_archive.h"
#include "broker/server/handlers/log_offset_apis.h"
#include "broker/server/handlers/testing/test_replication.h"

namespace dohle::server {
namespace {

class RemoteFetchTest : public ReplicationHandlersTest {
 protected:
  static constexpr int kPartitions = 4;
  static constexpr int16_t kStorageError = 56;

  RemoteFetchTest() {
    for (int index = 1; index < kPartitions; ++index) AddPartition(index);
    Elect(kNode, {1}, 0, 1);
    for (const auto& partition : partitions_.All()) {
      const archive::PartitionId id{kTopic, partition->name().partition};
      storage::Log& log = partition->local_log().log();
      storage::LogConfig config;
      config.remote_storage_enable = true;
      log.set_config(std::make_shared<const storage::LogConfig>(config));
      // Only in partition 0 are the remote records newer than the local ones.
      std::string batch = storage::testing::SimpleBatch(10, id.index.value() == 0 ? future_ms_ : 1000);
      EXPECT_TRUE(log.Append(batch, storage::AppendOrigin::kClient, LeaderEpoch(0), 0).ok());
      EXPECT_TRUE(log.MaybeRoll(0, /*force=*/true).ok());
      Produce(3, 1, 1000, 12, id.index.value());
      Settle();
      archive_.Add(id, log, Offset(0), Offset(10), archive::kChunkBlockBytes);
      log.AttachRemote(reader_.Open(id));
      log.RecordArchived({Offset(0), Offset(10), log.epochs().entries()});
      EXPECT_TRUE(log.DropSegmentsBelow(Offset(10)).ok());
    }
  }
  ~RemoteFetchTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  // Returns a fetch with one offset for each of the first partitions.
  std::shared_ptr<FetchCall> FetchOf(const std::vector<int64_t>& offsets, int32_t max_wait_ms = 10'000) {
    auto call = NewFetch(0, max_wait_ms);
    auto& partitions = call->request.topics[0].partitions;
    partitions.clear();
    for (const int64_t offset : offsets) {
      partitions.push_back({.partition = static_cast<int32_t>(partitions.size()),
                            .fetch_offset = offset,
                            .partition_max_bytes = 1 << 20});
    }
    return call;
  }
  template <typename Request, typename Response>
  const Response& Await(const std::shared_ptr<Call<Request, Response>>& call) {
    EXPECT_TRUE(world_.RunUntil([&] { return call->response.has_value(); }, absl::Minutes(1)));
    elapsed_ms_ = absl::ToDoubleMilliseconds(env_.clock.Now() - call->context->received_at);
    return call->response.value();
  }
  // Returns the partitions that have records in the response.
  std::vector<int> Served(const std::shared_ptr<FetchCall>& call) {
    std::vector<int> served;
    for (const auto& topic : Await(Begin(call, 17, &HandleFetch, fetch_)).responses) {
      for (const auto& partition : topic.partitions) {
        if (!partition.records->empty()) served.push_back(partition.partition_index);
      }
    }
    return served;
  }
  // Returns the offset of each of the first `count` partitions, or its negated error code.
  std::vector<int64_t> List(int64_t timestamp, int count = 1, int32_t timeout_ms = 0) {
    auto call = std::make_shared<Call<kafka::ListOffsetsRequest, kafka::ListOffsetsResponse>>();
    call->request.replica_id = -1;
    call->request.timeout_ms = timeout_ms;
    auto& topic = call->request.topics.emplace_back();
    topic.name = kafka::Text::Copy("t");
    for (int i = 0; i < count; ++i)
      topic.partitions.push_back({.partition_index = i, .timestamp = timestamp});
    Begin(call, 11, &HandleListOffsets, local_partitions_, workers_, env_.clock, live_config_);
    std::vector<int64_t> offsets;
    for (const auto& result : Await(call).topics[0].partitions)
      offsets.push_back(result.error_code != 0 ? -result.error_code : result.offset);
    return offsets;
  }

  archive::TestArchive archive_{world_};
  archive::ArchiveReader reader_{env_, *archive_.store, archive_, {}};
  const int64_t future_ms_ = env_.clock.WallTimeMs() + 100'000;
  double elapsed_ms_ = 0;
};

TEST_F(RemoteFetchTest, DownloadsPartitionsConcurrentlyAndRespectsMaxBytes) {
  EXPECT_FALSE(Served(FetchOf({0, 0, 0, 0}, /*max_wait_ms=*/0)).empty());
  EXPECT_LT(elapsed_ms_, 100);
  world_.RunFor(absl::Milliseconds(20));
  EXPECT_EQ(Served(FetchOf({0, 0, 0, 0})), (std::vector{0, 1, 2, 3}));
  const auto limited = FetchOf({0, 0, 0, 0});
  limited->request.max_bytes = static_cast<int32_t>(storage::testing::SimpleBatch(10).size() * 3 - 1);
  EXPECT_EQ(Served(limited), (std::vector{0, 1}));
}

TEST_F(RemoteFetchTest, ASlowStoreDelaysNeitherLocalRecordsNorTheResponse) {
  archive_.SetDelay(absl::Seconds(2));
  EXPECT_EQ(Served(FetchOf({0, 10})), std::vector{1});
  EXPECT_LT(elapsed_ms_, 20);
  const auto waiting = Fetch(FetchOf({0, 13}));
  Produce(1, 1, 1000, 12, 1);
  Await(waiting);
  EXPECT_NEAR(elapsed_ms_, 60, 15);
  const auto empty = FetchOf({0});
  EXPECT_TRUE(Served(empty).empty());
  EXPECT_NEAR(elapsed_ms_, 500, 20);
  EXPECT_EQ(Only(*empty).error_code, 0);
  world_.RunFor(absl::Seconds(4));
  EXPECT_EQ(Served(FetchOf({0})), std::vector{0});
  EXPECT_EQ(archive_.bucket.counts().gets, 2);
}

TEST_F(RemoteFetchTest, ASessionOnAFollowerKeepsReadingAWaitingPartition) {
  Elect(NodeId(2), {1, 2}, 1, 2);
  const auto first = FetchOf({0}, /*max_wait_ms=*/10);
  first->request.session_epoch = 0;
  EXPECT_TRUE(Served(first).empty());
  const auto next = FetchOf({});
  next->request.session_id = first->response->session_id;
  next->request.session_epoch = 1;
  next->request.isolation_level = 1;
  EXPECT_EQ(Served(next), std::vector{0});
  EXPECT_LT(elapsed_ms_, 100);
}

TEST_F(RemoteFetchTest, AFailingStoreGivesARetriableErrorWithoutASpin) {
  archive_.bucket.faults().outage = absl::FailedPreconditionError("no such bucket");
  for (int i = 0; i < 2; ++i) {
    const auto call = FetchOf({0});
    EXPECT_TRUE(Served(call).empty());
    EXPECT_EQ(Only(*call).error_code, kStorageError);
  }
  EXPECT_NEAR(elapsed_ms_, 500, 20);
  EXPECT_EQ(Served(FetchOf({0, 10})), std::vector{1});
  EXPECT_LT(elapsed_ms_, 20);
  EXPECT_EQ(List(0)[0], -kStorageError);
  partition_->local_log().log().AttachRemote(nullptr);
  EXPECT_EQ(List(0)[0], -kStorageError);
  EXPECT_EQ(Only(*Fetch(FetchOf({0}, /*max_wait_ms=*/1))).error_code, kStorageError);
}

TEST_F(RemoteFetchTest, SpecialTimestampsAndTheReadsOfMonitorsNeedNoDownload) {
  EXPECT_EQ(List(-2)[0], 0);
  EXPECT_EQ(List(-4)[0], 10);
  EXPECT_EQ(List(-5)[0], 9);
  EXPECT_EQ(List(-6)[0], 10);
  EXPECT_EQ(List(future_ms_ + 10)[0], -1);
  const auto monitor = FetchOf({0});
  monitor->request.replica_id = -2;
  EXPECT_EQ(Only(*Fetch(monitor, 13)).error_code, kafka::ToCode(kafka::ErrorCode::kOffsetOutOfRange));
  EXPECT_EQ(archive_.bucket.counts().total(), 0);
}

TEST_F(RemoteFetchTest, SearchesCoverRemoteAndLocalRecords) {
  EXPECT_EQ(List(0, 1, /*timeout_ms=*/20)[0], -kafka::ToCode(kafka::ErrorCode::kRequestTimedOut));
  EXPECT_EQ(List(-3, kPartitions), (std::vector<int64_t>{9, 12, 12, 12}));
  EXPECT_EQ(List(2000, kPartitions), (std::vector<int64_t>{0, 10, 10, 10}));
  EXPECT_EQ(archive_.bucket.counts().gets, 2);
  EXPECT_EQ(List(1004, kPartitions), (std::vector<int64_t>{0, 4, 4, 4}));
  EXPECT_LT(elapsed_ms_, 120);
}

}  // namespace
}  // namespace dohle::server
