#include "broker/archive/rounds/round_member.h"

#include <gmock/gmock.h>

#include "broker/replica/testing/test_lead.h"

namespace dohle::archive {
namespace {

using ::testing::HasSubstr;

// The test acts as the controller, and the fixture replaces the uploader and the catalog.
class RoundMemberTest : public replica::LeadTest, CutSource, CatalogClient {
 protected:
  using enum RoundStep;

  RoundMemberTest() {
    storage::LoadedLog loaded = LoadLog(1);
    loaded.topic_id = led_.partition.topic_id;
    partition_ = std::make_shared<replica::Partition>(NodeId(1), std::move(loaded), Offset(0),
                                                      node_.env().blocking_pool, storage::FlushTimes(),
                                                      nullptr, &context_);
    partitions_.Add({partition_});
    Lead(*partition_, {1});
    member_.Start();
    world_.RunFor(absl::Milliseconds(10));
  }
  ~RoundMemberTest() override {
    member_.Stop();
    response_->Set(absl::CancelledError());
    world_.RunFor(absl::Seconds(1));
  }

  env::Task<void> SampleGroupOffsets() override { return SampleTopics(); }
  env::Task<void> SampleTopics() override {
    EXPECT_TRUE(gate_.closed());
    co_return;
  }
  env::Task<UploadedCut> Upload(absl::Duration) override { co_return UploadedCut{.sampled = {led_}}; }
  std::shared_ptr<const Catalog> Current() const override { return std::make_shared<Catalog>(catalog_); }
  env::Task<StatusOr<std::shared_ptr<const Catalog>>> Refresh() override {
    co_return absl::UnavailableError("");
  }
  env::Task<Status> Commit(LogChange) override { co_return OkStatus(); }
  void SetRecordsMissing(bool) override {}
  ArchiveHealth Health() const override { return health_; }
  static env::Task<std::vector<coordinator::ShardProducers>> NoShards(coordinator::ProducerSelection) {
    co_return std::vector<coordinator::ShardProducers>();
  }
  env::Task<StatusOr<std::string>> Poll(std::string request) {
    report_ = *DecodeRoundReport(request);
    response_ = std::make_shared<env::OneShot<StatusOr<std::string>>>();
    const auto response = co_await response_->WaitForever();
    co_return *response;
  }

  void Respond(StatusOr<std::string> response) {
    response_->Set(std::move(response));
    world_.RunFor(absl::Milliseconds(10));
  }
  // Returns whether the last of the steps has succeeded.
  bool Command(std::initializer_list<RoundStep> steps) {
    for (const RoundStep step : steps) {
      command_.step = step;
      Respond(Encode(command_));
      EXPECT_EQ(report_.step, step);
    }
    return !report_.failed;
  }
  bool WholeRound() { return Command({kPrepare, kPause, kSample, kResume, kUpload}); }
  std::string Metrics() {
    metrics::Exposition out;
    metrics_.Write(*this, out);
    return out.Take();
  }

  LedPartition led_{{TopicId(0, 7), PartitionIndex(0)}, LeaderEpoch(0)};
  Catalog catalog_;
  ArchiveHealth health_;
  RoundCommand command_{.limit_ms = 100};
  RoundReport report_;
  std::shared_ptr<env::OneShot<StatusOr<std::string>>> response_;
  std::shared_ptr<replica::Partition> partition_;
  replica::PartitionRegistry partitions_;
  coordinator::CommitGate gate_{node_.env().clock};
  BackupMetrics metrics_;
  RoundMember member_{
      NodeId(1),
      {std::bind_front(&RoundMemberTest::Poll, this), &NoShards, gate_, *this, *this, partitions_, metrics_},
      node_.env()};
};

TEST_F(RoundMemberTest, PauseEndsWithItsCommandItsLimitOrAnError) {
  EXPECT_TRUE(Command({kPrepare, kPause, kSample, kResume}));
  EXPECT_FALSE(gate_.closed());

  EXPECT_TRUE(Command({kPrepare, kPause, kSample}));
  world_.RunFor(absl::Milliseconds(100));
  EXPECT_FALSE(gate_.closed());
  EXPECT_FALSE(Command({kResume}));
  EXPECT_THAT(Metrics(), HasSubstr("\ndohle_backup_expired_pauses_total 1\n"));

  EXPECT_TRUE(Command({kPrepare, kPause}));
  Respond(absl::UnavailableError(""));
  EXPECT_FALSE(gate_.closed());
  world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(Command({kPause}));
  EXPECT_FALSE(Command({kSample}));
}

TEST_F(RoundMemberTest, UploadNeedsACurrentCatalogAndListsPartitionsOnlyAfterAMismatch) {
  EXPECT_TRUE(WholeRound());
  EXPECT_EQ(report_.sampled, std::vector{led_});
  command_.leadership_digest = Digest(led_);
  EXPECT_TRUE(WholeRound());
  EXPECT_FALSE(report_.sampled.has_value());
  command_.catalog_sequence = 1;
  EXPECT_FALSE(WholeRound());
}

TEST_F(RoundMemberTest, ListsOpenTransactionsAndThoseThatEndedAfterTheLastBackup) {
  for (const int id : {1, 2, 3}) {
    std::string batch = storage::testing::ProducerBatchOf(id, 0, 0, 1, /*transactional=*/id > 1);
    ASSERT_TRUE(Run(partition_->Append(batch, {})).ok());
  }
  ASSERT_TRUE(Run(partition_->AppendMarker({ProducerId(2), ProducerEpoch(0), true, 0}, 0)).ok());
  command_.transactions_unknown = true;
  const auto listed_with_backup_until = [&](int end) {
    Catalog::BackupPartitions backups;
    backups.Set(PartitionIndex(0), std::make_shared<BackupLog>(BackupLog{.end_offset = Offset(end)}));
    catalog_.backups.Set(led_.partition.topic_id, backups);
    EXPECT_TRUE(WholeRound());
    return report_.transactions.at(0).producers;
  };
  EXPECT_EQ(listed_with_backup_until(3), (std::vector{ProducerId(2), ProducerId(3)}));
  EXPECT_EQ(listed_with_backup_until(4), std::vector{ProducerId(3)});
  EXPECT_TRUE(report_.stale.empty());
  led_.leader_epoch = LeaderEpoch(9);
  EXPECT_TRUE(WholeRound());
  EXPECT_EQ(report_.stale.size(), 1u);
}

TEST_F(RoundMemberTest, MetricsNameTheMostBasicCause) {
  EXPECT_THAT(Metrics(), ::testing::Not(HasSubstr("timestamp_seconds")));
  command_.status.period = RestorablePeriod{.last_complete = {.time_ms = 2500}};
  Command({kIdle});
  catalog_.point = std::make_shared<RestorePoint>(RestorePoint{.stale = {{led_.partition}}});
  EXPECT_THAT(Metrics(), HasSubstr("dohle_backup_stale_partitions{cause=\"Offline\"} 1\n"));
  EXPECT_THAT(Metrics(), HasSubstr("dohle_backup_problem{cause=\"Offline\"} 1\n"));
  Respond(absl::UnimplementedError(""));
  EXPECT_THAT(Metrics(), HasSubstr("dohle_backup_problem{cause=\"ControllerWithoutBackup\"} 1\n"));
  health_.problem = ArchiveProblem::kAccessDenied;
  EXPECT_THAT(Metrics(), HasSubstr("dohle_backup_problem{cause=\"AccessDenied\"} 1\n"));
  EXPECT_THAT(Metrics(), HasSubstr("\ndohle_backup_last_restore_point_timestamp_seconds 2.5\n"));
}

}  // namespace
}  // namespace dohle::archive
