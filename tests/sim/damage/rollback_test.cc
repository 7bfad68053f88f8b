// Replaces the directory of a partition's only replica with an older copy while no node can read the catalog. The copy
// looks like the result of a crash, so the leader continues, and uses offsets that the bucket has.

#include <gtest/gtest.h>

#include "broker/archive/history/history.h"
#include "lib/kafka/loss.h"
#include "lib/kafka/messages/describe_configs_request.h"
#include "lib/kafka/messages/describe_configs_response.h"
#include "lib/kafka/user_registry.h"
#include "tests/sim/damage/disk_image.h"
#include "tests/sim/directed_run.h"

namespace dohle::sim {
namespace {

// The parameter is true for a tiered topic without a backup, and false for a plain topic with a backup.
class RollbackTest : public testing::TestWithParam<bool> {
 protected:
  static constexpr size_t kController = 0;
  static constexpr size_t kLeader = 2;

  static ClusterOptions Options() {
    return {.nodes = 3,
            .controllers = 1,
            .object_storage = true,
            .properties = {{"dohle.backup.enable", GetParam() ? "false" : "true"},
                           {"dohle.backup.interval.ms", "1000"},
                           {"dohle.object.storage.owner", "main"},
                           {"dohle.object.storage.previous.owner", "main"},
                           {"dohle.backup.retention.ms", "10000"},
                           {"dohle.object.storage.delete.delay.ms", "2000"}}};
  }

  void SetUp() override {
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.Start(i);
    ASSERT_EQ(run_.AwaitInSync(), OkStatus());
    ASSERT_EQ(run_.Retry([this] { return Create(); }), OkStatus());
    Write(5);
    older_ = CaptureDisk(cluster_.node(kLeader).disk());
    Write(5);
    // A controller that has loaded the catalog would serve it during the outage.
    cluster_.bucket()->faults().outage = UnavailableError("outage");
    cluster_.Crash(kController, env::SimNode::CrashKind::kProcess);
    cluster_.Start(kController);
    Wait(15);
  }

  void Wait(int seconds) {
    cluster_.RunUntil([] { return false; }, absl::Seconds(seconds));
  }
  // Gives each record its own segment, and leaves time for the uploads.
  void Write(int records) {
    for (int i = 0; i < records; ++i) {
      ASSERT_EQ(run_.Retry([this] { return run_.Write(); }), OkStatus());
      Wait(2);
    }
  }
  env::Task<Status> Create() {
    const NewTopic topic{.name = run_.partition.topic,
                         .configs = {{"min.insync.replicas", "1"},
                                     {"segment.ms", "1000"},
                                     {"remote.storage.enable", GetParam() ? "true" : "false"}},
                         .replicas = {static_cast<int32_t>(kLeader) + 1}};
    DOHLE_CO_ASSIGN_OR_RETURN(run_.topic_id, co_await CreateTopic(&run_.client, topic));
    co_return OkStatus();
  }
  env::Task<Status> ReadLosses() {
    kafka::DescribeConfigsRequest request;
    request.resources.push_back({kafka::kUserRegistryResourceType, kafka::kLossesResourceName, std::nullopt});
    const auto response = co_await run_.client.Call<kafka::DescribeConfigsResponse>(RequestTarget::Any(),
                                                                                    std::move(request), 4);
    if (!response.ok()) co_return response.status();
    losses_.clear();
    for (const auto& entry : response->message.results.at(0).configs)
      losses_.push_back(kafka::ParseLoss(entry.value->view()));
    co_return OkStatus();
  }
  // Succeeds if the bucket still has the objects with the records of `loss`.
  env::Task<Status> CheckKept(kafka::Loss loss) {
    const auto store = cluster_.bucket()->NewClient();
    const auto exists = [this](const std::string& key) {
      return cluster_.bucket()->objects().contains(key) ? OkStatus() : DataLossError("{} is gone", key);
    };
    if (GetParam()) co_return exists(loss.set_aside);
    // The runbook restores the topic as it was at the time of the loss.
    DOHLE_CO_ASSIGN_OR_RETURN(const archive::History history,
                              co_await archive::History::Open(*store, nullptr));
    const archive::PointQuery query{
        .time_ms = loss.time_ms, .topic = loss.topic, .allow_partial = true, .now_ms = run_.client.wall_ms()};
    DOHLE_CO_ASSIGN_OR_RETURN(const archive::SelectedPoint selected, co_await history.Select(query));
    DOHLE_CO_ASSIGN_OR_RETURN(const archive::Catalog catalog, co_await history.Load(selected.point.sequence));
    if (catalog.FindBackup({run_.topic_id})->end_offset.value() != loss.end_offset)
      co_return DataLossError("the point at the time of the loss lacks the records");
    for (const archive::Extent& extent : catalog.FindBackup({run_.topic_id})->extents)
      DOHLE_CO_RETURN_IF_ERROR(exists(archive::PackKey(extent.range.pack)));
    co_return OkStatus();
  }
  void EndOutage() {
    cluster_.bucket()->faults() = {};
    Wait(60);
    ASSERT_EQ(run_.Retry([this] { return ReadLosses(); }), OkStatus());
  }

  DirectedRun run_{1, Options()};
  Cluster& cluster_ = run_.cluster;
  DiskImage older_;
  std::vector<kafka::Loss> losses_;
};

TEST_P(RollbackTest, ReusedOffsetsAreReportedAndTheBucketKeepsTheirRecords) {
  cluster_.Crash(kLeader, env::SimNode::CrashKind::kPower);
  cluster_.node(kLeader).disk().Replace();
  RestoreDisk(older_, cluster_.node(kLeader).disk());
  cluster_.Start(kLeader);
  Write(8);
  ASSERT_EQ(run_.last_offset, 12);
  EndOutage();
  ASSERT_EQ(losses_.size(), 1U);
  // The last record was in the active segment, which is not tiered.
  EXPECT_EQ(kafka::LostOffsetsText(losses_[0]), GetParam() ? "5 to 8" : "5 to 9");
  EXPECT_EQ(run_.Retry([this] { return CheckKept(losses_[0]); }), OkStatus());
}

TEST_P(RollbackTest, AnOlderCopyOfTheMetadataRepeatsTheLeaderEpoch) {
  EndOutage();
  const std::vector<size_t> nodes{kController, 1, kLeader};
  DiskImages images(cluster_.size());
  for (const size_t node : nodes) images[node] = CaptureDisk(cluster_.node(node).disk());
  // Both histories begin in the same way, so they get the same epochs.
  for (const int records : {3, 5}) {
    for (const size_t node : nodes) cluster_.Crash(node, env::SimNode::CrashKind::kPower);
    if (records == 5) cluster_.bucket()->faults().outage = UnavailableError("outage");
    for (const size_t node : nodes) {
      cluster_.node(node).disk().Replace();
      RestoreDisk(images[node], cluster_.node(node).disk());
      cluster_.Start(node);
    }
    Write(records);
  }
  ASSERT_EQ(run_.last_offset, 14);
  EndOutage();
  ASSERT_EQ(losses_.size(), 1U);
  EXPECT_EQ(kafka::LostOffsetsText(losses_[0]), GetParam() ? "10 to 11" : "10 to 12");
}

TEST_P(RollbackTest, NeitherARestartNorACrashStopsTheWritesOrReportsALoss) {
  cluster_.RestartCleanly(kLeader, absl::Seconds(1));
  Wait(10);
  Write(1);
  cluster_.Crash(kLeader, env::SimNode::CrashKind::kProcess);
  cluster_.Start(kLeader);
  Write(1);
  EXPECT_EQ(run_.last_offset, 11);
  EndOutage();
  EXPECT_TRUE(losses_.empty());
}

INSTANTIATE_TEST_SUITE_P(Copies, RollbackTest, testing::Bool(),
                         [](const auto& tiered) { return tiered.param ? "Tiered" : "Backup"; });

}  // namespace
}  // namespace dohle::sim
