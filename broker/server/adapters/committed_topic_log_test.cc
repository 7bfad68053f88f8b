#include "broker/server/adapters/committed_topic_log.h"

#include <gtest/gtest.h>

#include "broker/replica/partition/partition_registry.h"
#include "broker/replica/testing/test_lead.h"
#include "broker/server/adapters/topic_metrics.h"
#include "broker/server/config/internal_topics.h"

namespace dohle::server {
namespace {

// This broker leads a partition with three records that its follower has not fetched yet.
class CommittedTopicLogTest : public replica::LeadTest {
 protected:
  CommittedTopicLogTest() {
    storage::LogOpenOptions options = OptionsOf(1);
    options.partition.topic = kTransactionStateTopic;
    partition_ = PartitionOf(1, storage::Log::Begin(options, TopicId(0, 7)), Offset(0));
    partitions_.Add({partition_});
    Lead(*partition_, {1, 2});
    EXPECT_TRUE(Run(AppendTo(partition_, 3, /*acks_all=*/true)).ok());
  }

  metrics::Registry registry_;
  ServerMetrics server_metrics_{registry_};
  TopicMetricsTable topic_metrics_{server_metrics_};
  replica::PartitionRegistry partitions_;
  std::shared_ptr<replica::Partition> partition_;
  CommittedTopicLog log_{partitions_, topic_metrics_, node_.env().clock, node_.env().blocking_pool,
                         kTransactionStateTopic};
};

TEST_F(CommittedTopicLogTest, LoadingEndsOnlyWhenTheLogIsCommitted) {
  const auto read = Begin(log_.Read(PartitionIndex(0), Offset(0), 1 << 20));
  world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(read->has_value());
  Fetch(*partition_, 2, 3, 0, 0);
  Settle();
  ASSERT_TRUE(read->has_value() && (*read)->ok());
  EXPECT_EQ((**read)->next_offset, Offset(3));
}

TEST_F(CommittedTopicLogTest, LoadingFailsIfTheLeadershipEndsFirst) {
  const auto read = Begin(log_.Read(PartitionIndex(0), Offset(0), 1 << 20));
  world_.RunFor(absl::Seconds(1));
  Lead(*partition_, {2}, /*leader=*/2, /*leader_epoch=*/1, /*partition_epoch=*/1);
  Settle();
  ASSERT_TRUE(read->has_value());
  EXPECT_FALSE((*read)->ok());
}

TEST_F(CommittedTopicLogTest, AppendsNothingAtAnUnexpectedOffset) {
  const auto refused =
      Run(log_.AppendAt(PartitionIndex(0), Offset(2), storage::testing::SimpleBatch(1, 1000)));
  EXPECT_TRUE(absl::IsFailedPrecondition(refused.status())) << refused.status();
  EXPECT_EQ(Run(partition_->Summarize()).log_end_offset, Offset(3));
}

}  // namespace
}  // namespace dohle::server
