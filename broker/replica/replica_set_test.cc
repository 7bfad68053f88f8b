#include "broker/replica/replica_set.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/metadata/replica_sync.h"
#include "broker/replica/testing/fake_uploads.h"
#include "broker/replica/testing/test_replica_set.h"
#include "broker/storage/tiered/tier_state.h"
#include "lib/base/testing/test_sanitized.h"
#include "lib/kafka/format_feature.h"
#include "tests/support/processor_time.h"

namespace dohle::replica {
namespace {

using Names = std::vector<std::string>;

TEST_F(ReplicaSetTest, LeadsAndFollowsAccordingToMetadata) {
  Publish(true);
  Assign(0, {kSelf, kTwo}, kSelf);
  Assign(1, {kSelf, kTwo}, kTwo);
  Assign(2, {kSelf, kThree}, kThree);
  Assign(3, {kThree, kTwo}, kThree);
  Publish();
  EXPECT_EQ(Directories(), Names()) << "nothing is written while the metadata waits";
  Run(replicas_->maintenance().CreateFiles());
  EXPECT_EQ(Directories(), Names()) << "file creation must not slow down topic creation";
  Run(replicas_->maintenance().CreateFiles());
  EXPECT_EQ(Directories(), (Names{"t-0", "t-1", "t-2"}));
  EXPECT_TRUE(Summary(0).leader);
  EXPECT_EQ(Find(3), nullptr);
  EXPECT_TRUE(Follows("2: 1, 3: 1"));
  Assign(0, {kSelf, kTwo}, kTwo);
  Assign(1, {kSelf, kTwo}, kSelf);
  Assign(2, {kSelf, kThree}, kTwo);
  Publish();
  EXPECT_TRUE(Summary(1).leader);
  EXPECT_TRUE(Follows("2: 2"));
  // Partition 0 loses its leader. The change of partition 2 keeps its leader, so its fetcher is not affected.
  Assign(0, {kSelf, kTwo}, kNoNode);
  Change(2).partition_epoch = PartitionEpoch(9);
  Publish();
  EXPECT_TRUE(Follows("2: 1"));
  Assign(0, {kSelf, kTwo}, kThree);
  Publish();
  EXPECT_TRUE(Follows("2: 1, 3: 1"));
}

TEST_F(ReplicaSetTest, RegistryListsCurrentPartitionsInOrder) {
  const auto listed = [&] {
    std::vector<int> indexes;
    for (const auto& partition : partitions_->All()) indexes.push_back(partition->name().partition.value());
    return indexes;
  };
  Publish(true);
  Assign(0, {kTwo, kThree}, kTwo);
  Assign(1, {kSelf, kTwo}, kSelf);
  Assign(2, {kSelf, kTwo}, kSelf);
  Publish();
  EXPECT_EQ(listed(), (std::vector{1, 2}));
  Assign(0, {kTwo, kSelf}, kTwo);
  Assign(1, {kTwo, kThree}, kTwo);
  Publish();
  EXPECT_EQ(listed(), (std::vector{0, 2}));
}

TEST_F(ReplicaSetTest, FullCopiesUseSeparateFetcher) {
  Publish(true);
  Assign(0, {kSelf, kTwo}, kTwo);
  Assign(1, {kTwo, kSelf}, kTwo);
  Change(1).isr = {kTwo};
  Assign(2, {kTwo, kSelf}, kTwo);
  Publish();
  const auto by_index = [&] {
    std::map<int, size_t> partitions;
    for (const FetcherView& view : Run(fetchers_->Health()).fetchers)
      partitions[view.index] = view.partitions;
    return partitions;
  };
  ASSERT_TRUE(Follows("2: 3"));
  EXPECT_EQ(by_index(), (std::map<int, size_t>{{0, 2}, {1, 1}}));
  Assign(1, {kTwo, kSelf}, kTwo);  // The replica is in sync in a new leader epoch.
  Publish();
  ASSERT_TRUE(Follows("2: 3"));
  EXPECT_EQ(by_index(), (std::map<int, size_t>{{0, 3}, {1, 0}}));
}

// A controller that records the size of each proposed ISR and never accepts a proposal.
class SilentController : public IsrUpdates {
 public:
  env::Task<StatusOr<IsrUpdateResult>> Propose(IsrProposal proposal) override {
    asked.push_back(proposal.in_sync_replicas.size());
    co_return MakeStatus(StatusCode::kCancelled, "the test is over");
  }
  std::vector<size_t> asked;
};

TEST_F(ReplicaSetTest, UnfencedBrokerJoinsIsrWithoutAnotherFetch) {
  SilentController controller;
  ReplicationContext replication;
  replication.isr_updates = &controller;
  replication.executor = posix_.env().executors.front();
  replication.clock = &posix_.env().clock;
  bool back = false;
  replication.broker_state = [&](NodeId) { return BrokerState{back, false, BrokerEpoch(7)}; };
  replication_ = &replication;
  Stop();
  Start();
  Publish(true);
  Register(Uuid(), kTwo);
  Assign(0, {kSelf, kTwo}, kSelf);
  Change(0).isr = {kSelf};
  Publish();
  FetchOptions options;
  options.max_bytes = 1000;
  options.current_leader_epoch = Summary(0).leader_epoch;
  options.follower.emplace();
  options.follower->fetch.follower = kTwo;
  options.follower->fetch.broker_epoch = BrokerEpoch(7);
  EXPECT_EQ(ErrorCodeOf(Run(Find(0)->Fetch(std::move(options), nullptr)).status), kafka::ErrorCode::kNone);
  EXPECT_EQ(controller.asked, std::vector<size_t>());
  back = true;
  Register(Uuid(), kTwo, false);
  Publish();
  // This waits for the proposal, which was posted to the same executor earlier.
  Summary(0);
  EXPECT_EQ(controller.asked, std::vector<size_t>{2});
  Stop();
  replication_ = nullptr;
  Start();
}

TEST_F(ReplicaSetTest, AReplicaThatIsReassignedLeavesAndMayComeBackEmpty) {
  Publish(true);
  Assign(0, {kSelf, kTwo}, kSelf);
  Assign(1, {kSelf, kTwo}, kTwo);
  Publish();
  Append(0);
  const std::shared_ptr<Partition> held = Find(0);
  Assign(0, {kTwo, kThree}, kTwo);
  Assign(1, {kTwo, kThree}, kTwo);
  Publish();
  EXPECT_EQ(Find(0), nullptr);
  EXPECT_EQ(partitions_->size(), 0U);
  EXPECT_TRUE(Follows(""));
  EXPECT_EQ(Directories(), Names{"t-0-delete"}) << "t-1 never had a directory";
  std::string batch = storage::testing::SimpleBatch(3);
  auto refused = Run(held->Append({batch.data(), batch.size()}, {}));
  EXPECT_TRUE(absl::IsFailedPrecondition(refused.status())) << refused.status();
  Assign(0, {kTwo, kSelf}, kTwo);
  Publish();
  EXPECT_TRUE(Follows("2: 1"));
  EXPECT_EQ(Summary(0).log_end_offset, Offset(0));
  CreateFiles();
  EXPECT_EQ(Directories(), (Names{"t-0", "t-0-delete"}));
}

TEST_F(ReplicaSetTest, RecreatedTopicGetsNewLog) {
  Publish(true);
  Assign(0, {kSelf, kTwo}, kSelf);
  Publish();
  Append(0);
  Delete(kTopic, "t");
  Assign(0, {kSelf, kTwo}, kTwo, kAgain);
  Publish();
  EXPECT_EQ(Find(0), nullptr);
  EXPECT_EQ(Summary(0, kAgain).log_end_offset, Offset(0));
  EXPECT_TRUE(Follows("2: 1"));
  CreateFiles();
  EXPECT_EQ(Directories(), (Names{"t-0", "t-0-delete"}));
}

TEST_F(ReplicaSetTest, CompactionFailureDoesNotAffectOtherLogs) {
  CompactTopics();
  Publish(true);
  for (int i = 0; i < 3; ++i) Assign(i, {kSelf}, kSelf);
  Publish();
  for (int i = 0; i < 3; ++i) AppendOneKey(i);
  const uint64_t bytes = Summary(0).size_bytes;
  // This non-empty directory blocks one of the first files that the cleaner creates.
  const std::string obstacle = Path() + "/t-0/00000000000000000000.index.cleaned";
  ASSERT_TRUE(directory_.file_system().CreateDirectories(obstacle + "/x").ok());
  Run(replicas_->compactor().CleanLogs());
  EXPECT_EQ(Summary(0).size_bytes, bytes);
  for (int i = 1; i < 3; ++i) EXPECT_LT(Summary(i).size_bytes, bytes / 2) << i;
  ASSERT_TRUE(directory_.file_system().RemoveRecursively(obstacle).ok());
  Run(replicas_->compactor().CleanLogs());
  EXPECT_LT(Summary(0).size_bytes, bytes / 2);
}

TEST_F(ReplicaSetTest, RecreatesLogsThatHadNoFilesBeforeCrash) {
  Publish(true);
  for (int i = 0; i < 3; ++i) Assign(i, {kSelf, kTwo}, kSelf);
  Publish();
  Append(1);
  EXPECT_EQ(Directories(), Names{"t-1"});
  closes_logs_ = false;
  Stop();
  Start();
  Publish(true);
  EXPECT_EQ(Summary(0).log_end_offset, Offset(0));
  EXPECT_EQ(Summary(1).log_end_offset, Offset(3));
  Append(2);
  EXPECT_EQ(Summary(2).log_end_offset, Offset(3));
  CreateFiles();
  EXPECT_EQ(Directories(), (Names{"t-0", "t-1", "t-2"}));
}

TEST_F(ReplicaSetTest, ReconcilesReplicasWithMetadataSnapshot) {
  Publish(true);
  for (int i = 0; i < 4; ++i) Assign(i, {kSelf, kTwo}, i == 0 ? kSelf : kTwo);
  Publish();
  Append(0);
  Assign(1, {kTwo, kThree}, kTwo);
  Assign(2, {kSelf, kThree}, kThree);
  Assign(4, {kSelf}, kSelf);
  Publish(true);
  EXPECT_EQ(Summary(0).log_end_offset, Offset(3));
  EXPECT_EQ(Find(1), nullptr);
  EXPECT_TRUE(Summary(4).leader);
  EXPECT_TRUE(Follows("2: 1, 3: 1"));
}

TEST_F(ReplicaSetTest, AStartFindsItsReplicasAndSetsStraysAside) {
  Publish(true);
  for (int i = 0; i < 3; ++i) Assign(i, {kSelf, kTwo}, kSelf);
  Publish();
  for (int i = 0; i < 3; ++i) Append(i);
  Stop();
  Start();
  // These changes happened while the broker was down.
  Assign(0, {kSelf, kTwo}, kTwo);
  Assign(1, {kTwo, kThree}, kTwo);
  Assign(5, {kSelf, kTwo}, kTwo);
  Publish(true);
  EXPECT_TRUE(Follows("2: 2"));
  EXPECT_EQ(Summary(0).log_end_offset, Offset(3));
  EXPECT_TRUE(Summary(2).leader);
  CreateFiles();
  EXPECT_EQ(Directories(), (Names{"t-0", "t-1-stray", "t-2", "t-5"}));
  // Later starts ignore the stray directory, whatever it contains.
  std::string stray;
  const auto entries = directory_.file_system().List(Path());
  for (const env::DirectoryEntry& entry : *entries) {
    if (entry.name.ends_with("-stray")) stray = Path() + "/" + entry.name + "/00000000000000000000.log";
  }
  ASSERT_TRUE(directory_.file_system().WriteFileAtomically(stray, "no records").ok());
  Stop();
  Start();
  Publish(true);
  EXPECT_EQ(*directory_.file_system().ReadFileToString(stray), "no records");
}

// The metadata on the broker's disk still names it as the leader, in an epoch whose records it may have lost.
TEST_F(ReplicaSetTest, LeadsNothingBeforeItsRegistration) {
  constexpr Uuid kBefore{0, 1}, kOurs{0, 2};
  Register(kBefore);
  Publish(true);
  Assign(0, {kSelf, kTwo}, kSelf);
  Assign(1, {kSelf, kTwo}, kTwo);
  Publish();
  Stop();
  incarnation_ = kOurs;
  Start();
  Publish(true);
  EXPECT_FALSE(Summary(0).leader);
  EXPECT_TRUE(Follows("2: 1"));
  // The broker is elected while the session of its previous process is still valid.
  Assign(1, {kSelf, kTwo}, kSelf);
  Publish();
  EXPECT_FALSE(Summary(0).leader || Summary(1).leader);
  // The update with the registration does not have to change any partition.
  Register(kOurs);
  Publish();
  EXPECT_TRUE(Summary(0).leader && Summary(1).leader);
  EXPECT_TRUE(Follows(""));
  Register(kBefore);
  Assign(2, {kSelf, kTwo}, kSelf);
  Publish();
  EXPECT_TRUE(Summary(2).leader);
}

TEST_F(ReplicaSetTest, ManyPartitionsChangeLeadersAtOnce) {
  constexpr int kPartitions = 10'000;
  closes_logs_ = false;
  Publish(true);
  for (int i = 0; i < kPartitions; ++i) Assign(i, {kSelf, kTwo, kThree}, i % 2 == 0 ? kTwo : kThree);
  Publish();
  EXPECT_TRUE(Follows(fmt::format("2: {0}, 3: {0}", kPartitions / 2)));
  for (int i = 0; i < kPartitions; i += 2) Assign(i, {kSelf, kTwo, kThree}, i % 4 == 0 ? kSelf : kThree);
  const double began_s = ProcessorSeconds();
  Publish();
  const double published_s = ProcessorSeconds() - began_s;
  EXPECT_TRUE(Follows(fmt::format("3: {}", kPartitions / 4 * 3)));
  fmt::print("{} new leaders: published after {:.3f} s, followed after {:.3f} s of processor time\n",
             kPartitions / 2, published_s, ProcessorSeconds() - began_s);
  // Publishing usually takes less than a tenth of this limit.
  EXPECT_LT(published_s, kSanitized ? 5 : 1);
}

TEST_F(ReplicaSetTest, IgnoresConfigChangesOfOtherBrokers) {
  using metadata::ConfigResource;
  using metadata::ConfigResourceType;
  Assign(0, {kSelf}, kSelf);
  Publish(true);
  const int before = config_lookups_;
  changes_.configs.insert(ConfigResource{ConfigResourceType::kBroker, "2"});
  Publish();
  EXPECT_EQ(config_lookups_, before);
  for (const char* name : {"1", ""}) {
    const int last = config_lookups_;
    changes_.configs.insert(ConfigResource{ConfigResourceType::kBroker, name});
    Publish();
    EXPECT_GT(config_lookups_, last) << name;
  }
}

TEST_F(ReplicaSetTest, AReassignedReplicaIsSetAsideIfTheBrokerCrashesBeforeItsRemoval) {
  Publish(true);
  for (int i = 0; i < 2; ++i) Assign(i, {kSelf}, kSelf);
  Publish();
  for (int i = 0; i < 2; ++i) Append(i);
  Assign(0, {kTwo}, kTwo);
  Publish();
  closes_logs_ = false;
  Stop();
  incarnation_ = Uuid(0, 2);
  Start();
  Publish(true);
  // The broker learns of this reassignment while it catches up with the metadata.
  Assign(1, {kTwo}, kTwo);
  Publish();
  Run(replicas_->directories().RemoveDueFiles());
  EXPECT_EQ(Directories(), (Names{"t-0-stray", "t-1-stray"}));
}

TEST_F(ReplicaSetTest, AReassignedReplicaIsRemovedAfterACleanShutdown) {
  Publish(true);
  Assign(0, {kSelf}, kSelf);
  Publish();
  Append(0);
  Assign(0, {kTwo}, kTwo);
  Publish();
  Stop();
  Start();
  Publish(true);
  Run(replicas_->directories().RemoveDueFiles());
  EXPECT_EQ(Directories(), Names());
}

TEST_F(ReplicaSetTest, SyncsWhenAnotherReplicaIsRemovedWithoutAReplacement) {
  Publish(true);
  Assign(0, {kSelf, kTwo}, kSelf);
  Publish();
  Append(0);
  EXPECT_GT(Find(0)->local_log().unflushed_bytes(), 0u);
  Assign(0, {kSelf}, kSelf);
  Publish();
  EXPECT_EQ(Find(0)->local_log().unflushed_bytes(), 0u);
}

TEST_F(ReplicaSetTest, FlushesInTheBackgroundWhenABrokerIsFencedAndConfirmsIt) {
  Register(Uuid(), kTwo, /*fenced=*/false);
  Assign(0, {kSelf, kTwo}, kSelf);
  Publish(true);
  const auto flushes_after = [this](bool fenced) {
    std::string batch = storage::testing::SimpleBatch(3);
    EXPECT_TRUE(
        Run(Find(0)->Append({batch.data(), batch.size()}, {.now_ms = posix_.env().clock.WallTimeMs()})).ok());
    Register(Uuid(), kTwo, fenced);
    Publish();
    EXPECT_GT(Find(0)->local_log().unflushed_bytes(), 0u) << "the metadata must not wait for the disk";
    EXPECT_TRUE(replicas_->FlushedForFenced().empty());
    Run(replicas_->maintenance().FlushTails());
    EXPECT_EQ(replicas_->FlushedForFenced(), fenced ? std::vector{kTwo} : std::vector<NodeId>());
    return Find(0)->local_log().unflushed_bytes() == 0;
  };
  EXPECT_FALSE(flushes_after(/*fenced=*/false));
  EXPECT_TRUE(flushes_after(/*fenced=*/true));
  EXPECT_TRUE(flushes_after(/*fenced=*/true)) << "the broker may have served between the two images";
  EXPECT_FALSE(flushes_after(/*fenced=*/false));
}

TEST_F(ReplicaSetTest, AReplicaThatMovesToApacheKafkaIsSetAside) {
  Register(Uuid(), kTwo);
  Register(Uuid(), kThree);
  image_->cluster.brokers.FindMutable(kThree)->features[std::string(kafka::kFormatFeature)] = {0, 0};
  Publish(true);
  for (int i = 0; i < 2; ++i) Assign(i, {kSelf}, kSelf);
  Publish();
  for (int i = 0; i < 2; ++i) Append(i);
  Assign(0, {kThree, kTwo}, kTwo);
  Assign(1, {kThree}, kThree);
  Publish();
  EXPECT_EQ(Directories(), (Names{"t-0-stray", "t-1-delete"}));
}

TEST_F(ReplicaSetTest, AReplicaThatApacheKafkasControllerRemovesIsSetAside) {
  image_->cluster.controllers.Set(NodeId(100), {});
  Publish(true);
  for (int i = 0; i < 2; ++i) Assign(i, {kSelf}, kSelf);
  Publish();
  for (int i = 0; i < 2; ++i) Append(i);
  for (int i = 0; i < 2; ++i) Assign(i, {kSelf, kTwo}, kSelf);
  Change(1).adding_replicas = {kTwo};
  Publish();
  for (int i = 0; i < 2; ++i) Assign(i, {kTwo}, kTwo);
  Publish();
  EXPECT_EQ(Directories(), (Names{"t-0-stray", "t-1-delete"}));
}

TEST_F(ReplicaSetTest, ATieredReplicaIsALastCopyOnlyIfItHasTheRecordsOfAnUnusableObject) {
  config_.remote_storage_enable = config_.has_object_storage = true;
  Stop();
  Start();
  Publish(true);
  for (int i = 0; i < 2; ++i) Assign(i, {kSelf}, kSelf);
  Publish();
  for (int i = 0; i < 2; ++i) Append(i);
  const auto listen = [](storage::Log& log, Offset) {
    log.tier().listener =
        std::make_shared<FakeUploads>(/*unusable=*/log.partition().partition == PartitionIndex(0));
    return OkStatus();
  };
  EXPECT_EQ(Run(replicas_->disposal().CountLastCopies()), 2) << "the catalog is not known yet";
  for (int i = 0; i < 2; ++i) ASSERT_EQ(Run(Find(i)->WithLog(listen)), OkStatus());
  EXPECT_EQ(Run(replicas_->disposal().CountLastCopies()), 1);
  for (int i = 0; i < 2; ++i) Assign(i, {kTwo}, kTwo);
  Publish();
  EXPECT_EQ(Directories(), (Names{"t-0-stray", "t-1-delete"}));
}

}  // namespace
}  // namespace dohle::replica
