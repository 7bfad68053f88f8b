#include "broker/replica/unloadable_logs.h"

#include <gtest/gtest.h>

#include "broker/replica/testing/test_replica_set.h"

namespace dohle::replica {
namespace {

using Names = std::vector<std::string>;

class UnloadableLogsTest : public ReplicaSetTest {};

TEST_F(UnloadableLogsTest, UnloadableLogDoesNotBlockRecreatedTopic) {
  const TopicId kNext{0, 9}, kLast{0, 10};
  Publish(true);
  Assign(0, {kSelf}, kSelf);
  Publish();
  Append(0);
  StartWithoutLog();
  Publish(true);
  EXPECT_EQ(Find(0), nullptr);
  // The first update also contains the deletion of an older topic with this name, which must not remove this
  // log.
  StartWithoutLog();
  changes_.deleted_topics[TopicId{0, 6}] = "t";
  Publish(true);
  EXPECT_EQ(Find(0), nullptr);
  EXPECT_EQ(Directories(), (Names{"t-0"}));
  // The topic is recreated while the broker is running.
  Delete(kTopic, "t");
  Publish();
  Assign(0, {kSelf}, kSelf, kNext);
  Publish();
  ASSERT_NE(Find(0, kNext), nullptr);
  Append(0, kNext);
  EXPECT_EQ(Directories(), (Names{"t-0", "t-0-delete"}));
  // The topic is recreated while the broker is down.
  StartWithoutLog();
  Delete(kNext, "t");
  Assign(0, {kSelf}, kSelf, kLast);
  Publish(true);
  ASSERT_NE(Find(0, kLast), nullptr);
  Append(0, kLast);
  EXPECT_EQ(Directories(), (Names{"t-0", "t-0-delete", "t-0-stray"}));
}

TEST_F(UnloadableLogsTest, AReplicaThatCouldNotBeLoadedMayLeaveAndComeBack) {
  Publish(true);
  Assign(0, {kSelf}, kSelf);
  Publish();
  Append(0);
  StartWithoutLog();
  Publish(true);
  ASSERT_EQ(Find(0), nullptr);
  Assign(0, {kTwo}, kTwo);
  Publish();
  Assign(0, {kTwo, kSelf}, kTwo);
  Publish();
  EXPECT_NE(Find(0), nullptr);
}

TEST_F(UnloadableLogsTest, RemovesCorruptLogOncePartitionDoesNotDependOnIt) {
  constexpr Uuid kBefore{0, 1}, kOurs{0, 2};
  Register(kBefore);
  Publish(true);
  for (int i = 0; i < 5; ++i) Assign(i, {kSelf, kTwo, kThree}, kSelf);
  Publish();
  for (int i = 0; i < 5; ++i) {
    for (int batches = 0; batches < 200; ++batches) Append(i);
  }
  Stop();
  for (int i = 0; i < 4; ++i) Corrupt(i);
  incarnation_ = kOurs;
  Start();
  // After the downtime, replica 0 is out of sync, 1 is an eligible leader replica, 2 is in sync, and 3 has no
  // leader.
  const auto away = [&](int index, NodeId leader) -> metadata::PartitionRegistration& {
    Assign(index, {kSelf, kTwo, kThree}, leader);
    Change(index).isr.assign({kTwo, kThree});
    return Change(index);
  };
  away(0, kTwo);
  away(1, kTwo).elr.assign({kSelf});
  away(2, kTwo).isr.assign({kSelf, kTwo});
  away(3, kNoNode);
  away(4, kTwo);
  Publish(true);
  EXPECT_EQ(Find(0), nullptr) << "the ISR in the metadata may be outdated";
  Register(kOurs);
  Publish();
  ASSERT_NE(Find(0), nullptr);
  EXPECT_EQ(Summary(0).log_end_offset, Offset(0));
  for (int i = 1; i < 4; ++i) EXPECT_EQ(Find(i), nullptr) << i;
  EXPECT_EQ(Summary(4).log_end_offset, Offset(600));
  EXPECT_TRUE(Follows("2: 2"));
  CreateFiles();
  EXPECT_EQ(Directories(), (Names{"t-0", "t-0-stray", "t-1", "t-2", "t-3", "t-4"}));
  // The controller learns that it need not wait for the log of the partition that has no leader.
  ASSERT_EQ(replicas_->leaderless_logs()->size(), 1u);
  EXPECT_EQ(replicas_->leaderless_logs()->front().partition_index, 3);
  EXPECT_EQ(replicas_->leaderless_logs()->front().log_end_offset, -1);
  // Replica 1 is no longer an eligible leader replica.
  away(1, kTwo).elr.clear();
  Publish();
  ASSERT_NE(Find(1), nullptr);
  EXPECT_TRUE(Follows("2: 3"));
  // After a crash, the new empty log is loaded unchanged.
  closes_logs_ = false;
  Stop();
  incarnation_ = {};
  Start();
  Publish(true);
  ASSERT_NE(Find(0), nullptr);
  EXPECT_EQ(Summary(0).log_end_offset, Offset(0));
}

}  // namespace
}  // namespace dohle::replica
