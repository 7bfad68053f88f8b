#include "broker/replica/partition/replica_follower.h"

#include <gtest/gtest.h>

#include <set>

#include "broker/replica/testing/test_lead.h"
#include "broker/storage/set_aside_content.h"
#include "broker/storage/tiered/remote_prefix.h"

namespace dohle::replica {
namespace {

class ReplicaFollowerTest : public LeadTest {
 protected:
  // Returns a follower on node 2 that has six batches of one record in three segments.
  std::shared_ptr<Partition> FollowerWithRecords(bool committed) {
    config_.segment_bytes = 2 * static_cast<int32_t>(storage::testing::SimpleBatch(1, 1000).size());
    auto partition = Open(2);
    if (committed) {
      Lead(*partition, {2}, 2);
    } else {
      Lead(*partition, {2, 1}, 2);
    }
    for (int i = 0; i < 6; ++i) EXPECT_TRUE(Run(AppendTo(partition, 1, false)).ok());
    EXPECT_EQ(HighWatermark(*partition), Offset(committed ? 6 : 0));
    Lead(*partition, {1, 2}, 1, 1, 1);
    return partition;
  }
  Status TruncateTo(Partition& partition, int64_t offset) {
    return Run(partition.follower().TruncateToDiverging(LeaderEpoch(1), {LeaderEpoch(0), Offset(offset)}));
  }
  // Returns the content of the segments in the directories of node 2 whose names end with `suffix`.
  std::string Segments(std::string_view suffix) {
    env::FileSystem& files = node_.env().file_system;
    std::string bytes;
    const auto directories = files.List("/data-2");
    for (const env::DirectoryEntry& directory : *directories) {
      if (!directory.name.ends_with(suffix)) continue;
      const std::string path = env::JoinPath("/data-2", directory.name);
      const auto entries = files.List(path);
      for (const env::DirectoryEntry& file : *entries) {
        if (file.name.ends_with(".log")) bytes += *files.ReadFileToString(env::JoinPath(path, file.name));
      }
    }
    return bytes;
  }
};

TEST_F(ReplicaFollowerTest, SetsCommittedRecordsAside) {
  auto follower = FollowerWithRecords(/*committed=*/true);
  const std::string all = Segments("t-0");
  for (const int64_t offset : {5, 1, 0}) {
    ASSERT_TRUE(TruncateTo(*follower, offset).ok());
    EXPECT_EQ(Run(follower->follower().Position()).fetch_offset, Offset(offset));
    EXPECT_EQ(Segments("t-0") + Segments("-stray"), all);
  }
  const auto directories = storage::ListStrayDirectories(node_.env().file_system, "/data-2");
  ASSERT_EQ(directories->size(), 3u);
  for (const storage::StrayDirectory& directory : *directories)
    EXPECT_EQ(directory.descriptor.value().origin, storage::SetAsideDescriptor::Origin::kDiverged);
}

TEST_F(ReplicaFollowerTest, SetsAsideRecordsAboveTheHighWatermarkOnlyAfterARestart) {
  auto follower = FollowerWithRecords(/*committed=*/false);
  ASSERT_TRUE(TruncateTo(*follower, 5).ok());
  EXPECT_EQ(Segments("-stray"), "");
  const std::string all = Segments("t-0");
  follower = Open(2);
  Lead(*follower, {1, 2}, 1, 1, 1);
  ASSERT_TRUE(Run(follower->follower().RestartAt(LeaderEpoch(1), Offset(0))).ok());
  EXPECT_EQ(Segments("t-0"), "");
  EXPECT_EQ(Segments("-stray"), all);
}

TEST_F(ReplicaFollowerTest, ASingleBatchWithAFutureEpochIsDamageAndNoLoss) {
  using enum storage::SetAsideDescriptor::Origin;
  auto follower = Open(2);
  const auto append = [&](int32_t epoch, int batches) {
    Lead(*follower, {2}, 2, epoch, epoch);
    for (int i = 0; i < batches; ++i) ASSERT_TRUE(Run(AppendTo(follower, 1, false)).ok());
  };
  // Restarts the broker with metadata that has only reached epoch 1, and returns the origins of all set-aside records.
  const auto restart = [&] {
    follower = Open(2);
    Lead(*follower, {1, 2}, 1, 1, 1);
    EXPECT_TRUE(Run(follower->follower().Append(LeaderEpoch(1), {}, Offset(100), Offset(0), 1000)).ok());
    EXPECT_TRUE(Run(follower->follower().RestartAt(LeaderEpoch(1), Offset(0))).ok());
    std::multiset<storage::SetAsideDescriptor::Origin> origins;
    const auto directories = storage::ListStrayDirectories(node_.env().file_system, "/data-2");
    for (const storage::StrayDirectory& directory : *directories)
      origins.insert(directory.descriptor->origin);
    return origins;
  };
  append(0, 3);
  append(7, 1);
  EXPECT_EQ(restart(), std::multiset({kCutOff}));
  EXPECT_EQ(Run(follower->follower().Position()).fetch_offset, Offset(3));
  // Two batches confirm each other's epoch, so the cluster must have lost metadata.
  append(7, 2);
  EXPECT_EQ(restart(), std::multiset({kCutOff, kDiverged}));
  EXPECT_EQ(Run(follower->follower().Position()).fetch_offset, Offset(0));
}

TEST_F(ReplicaFollowerTest, KeepsCommittedRecordsThatItCannotSetAside) {
  auto follower = FollowerWithRecords(/*committed=*/true);
  const std::string all = Segments("t-0");
  node_.disk().set_capacity(0);
  EXPECT_TRUE(absl::IsResourceExhausted(TruncateTo(*follower, 1)));
  EXPECT_EQ(Run(follower->follower().Position()).fetch_offset, Offset(6));
  EXPECT_EQ(Segments("t-0"), all);
  EXPECT_EQ(Segments("-stray"), "");
}

TEST_F(ReplicaFollowerTest, TruncatesDivergingFollower) {
  auto leader = Open(1);
  auto follower = Open(2);
  Lead(*leader, {1, 2});
  Lead(*follower, {1, 2});
  ASSERT_TRUE(Run(AppendTo(leader, 3, false)).ok());
  while (Follow(*leader, *follower, 2)) {
  }
  // The follower leads for one epoch and appends records that are never replicated.
  Lead(*follower, {2, 1}, 2, 1, 1);
  ASSERT_TRUE(Run(AppendTo(follower, 4, false)).ok());
  Lead(*leader, {1, 2}, 1, 2, 2);
  Lead(*follower, {1, 2}, 1, 2, 2);
  ASSERT_TRUE(Run(AppendTo(leader, 1, false)).ok());
  while (Follow(*leader, *follower, 2)) {
  }
  EXPECT_EQ(Run(follower->follower().Position()).fetch_offset, Offset(4));
  EXPECT_EQ(Run(follower->follower().Position()).last_fetched_epoch, LeaderEpoch(2));
  EXPECT_EQ(HighWatermark(*leader), Offset(4));
}

TEST_F(ReplicaFollowerTest, IgnoresFollowerCallsWithStaleLeaderEpoch) {
  auto follower = Open(2);
  Lead(*follower, {1, 2}, 1, 3);
  const std::string bytes = storage::testing::SimpleBatch(1, 1000);
  const Status stale = Run(follower->follower().Append(LeaderEpoch(2), bytes, Offset(1), Offset(0), 1000));
  EXPECT_TRUE(absl::IsFailedPrecondition(stale)) << stale;
  EXPECT_TRUE(absl::IsFailedPrecondition(Run(follower->follower().RestartAt(LeaderEpoch(2), Offset(7)))));
  EXPECT_EQ(Run(follower->follower().Position()).fetch_offset, Offset(0));
  EXPECT_TRUE(Run(follower->follower().RestartAt(LeaderEpoch(3), Offset(7))).ok());
  EXPECT_EQ(Run(follower->follower().Position()).fetch_offset, Offset(7));
}

TEST_F(ReplicaFollowerTest, KeepsTheLogIfTheLeaderSendsANegativeOffset) {
  auto partition = Open(2);
  Lead(*partition, {1, 2}, 1, 3);
  ReplicaFollower& follower = partition->follower();
  ASSERT_TRUE(Run(follower.RestartAt(LeaderEpoch(3), Offset(7))).ok());
  const storage::EpochEnd negative{LeaderEpoch(2), Offset(-5)};
  EXPECT_TRUE(absl::IsInvalidArgument(Run(follower.TruncateToDiverging(LeaderEpoch(3), negative))));
  EXPECT_TRUE(absl::IsInvalidArgument(Run(follower.RestartAt(LeaderEpoch(3), Offset(-5)))));
  EXPECT_EQ(Run(follower.Position()).fetch_offset, Offset(7));
}

TEST_F(ReplicaFollowerTest, RefusesAnEarlierFetcherEvenAtTheSamePosition) {
  auto partition = FollowerWithRecords(/*committed=*/false);
  ReplicaFollower& follower = partition->follower();
  const FetchOwner earlier = follower.ChangeOwner();
  const FetchOwner current = follower.ChangeOwner();
  const LeaderEpoch epoch(1);
  const storage::EpochEnd end{LeaderEpoch(0), Offset(2)};
  storage::RemotePrefix prefix;
  EXPECT_TRUE(absl::IsFailedPrecondition(Run(follower.TruncateToDiverging(epoch, end, earlier))));
  EXPECT_TRUE(absl::IsFailedPrecondition(Run(follower.RestartAt(epoch, Offset(0), earlier))));
  EXPECT_TRUE(absl::IsFailedPrecondition(Run(follower.StartAfter(epoch, prefix, true, earlier))));
  EXPECT_TRUE(absl::IsFailedPrecondition(
      Run(follower.Append(epoch, {}, Offset(6), Offset(0), 1000, std::nullopt, earlier))));
  EXPECT_EQ(Run(follower.Position()).fetch_offset, Offset(6));
  EXPECT_TRUE(Run(follower.TruncateToDiverging(epoch, end, current)).ok());
  EXPECT_EQ(Run(follower.Position()).fetch_offset, Offset(2));
}

}  // namespace
}  // namespace dohle::replica
