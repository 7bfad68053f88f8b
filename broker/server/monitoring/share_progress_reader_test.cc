#include "broker/server/monitoring/share_progress_reader.h"

#include <gtest/gtest.h>

#include "broker/share/persister/testing/fake_share_persister.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::server {
namespace {

class ShareProgressReaderTest : public ::testing::Test {
 protected:
  ShareProgressReaderTest() {
    metadata::TopicImage topic;
    topic.name = "t";
    topic.id = kJobs;
    image_->topics.ids.Set("t", kJobs);
    image_->topics.by_id.Set(kJobs, topic);
    persister_.states[{"g", kJobs, PartitionIndex(0)}] = {.start_offset = Offset(7),
                                                          .delivery_complete_count = 2};
    persister_.states[{"g", kJobs, PartitionIndex(1)}] = {.start_offset = Offset(3)};
  }
  ~ShareProgressReaderTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  // Returns a group with three share partitions, of which the last has no start offset.
  kafka::lag::ConsumerGroup Fill() {
    std::vector<kafka::lag::ConsumerGroup> groups = {{.id = "g"}};
    groups[0].share_progress["t"] = {{0, {}}, {1, {}}, {2, {}}};
    const auto fill = [&]() -> env::Task<bool> {
      co_await reader_.Fill(image_, &groups, absl::Seconds(1));
      co_return true;
    };
    EXPECT_TRUE(env::RunInWorld(world_, *node_.env().executors.front(), fill()).has_value());
    return groups[0];
  }

  static constexpr TopicId kJobs{1, 1};
  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("broker");
  const std::shared_ptr<metadata::MetadataImage> image_ = std::make_shared<metadata::MetadataImage>();
  share::FakeSharePersister persister_;
  ShareProgressReader reader_{persister_};
};

TEST_F(ShareProgressReaderTest, ReadsStartOffsetsAndFinishedRecords) {
  kafka::lag::ConsumerGroup group = Fill();
  EXPECT_EQ(group.topics, (kafka::lag::TopicOffsets{{"t", {{0, 7}, {1, 3}}}}));
  EXPECT_EQ(group.share_progress["t"][0].delivery_complete_count, 2);
  EXPECT_EQ(group.share_progress["t"][1].delivery_complete_count, 0);
  EXPECT_TRUE(group.share_progress["t"][2].known);
  EXPECT_FALSE(group.stale);
}

TEST_F(ShareProgressReaderTest, AStateThatCannotBeReadIsUnknown) {
  Fill();
  persister_.usual_outcome.error = kafka::ErrorCode::kCoordinatorNotAvailable;
  kafka::lag::ConsumerGroup group = Fill();
  EXPECT_EQ(group.topics, (kafka::lag::TopicOffsets{{"t", {}}}));
  for (const auto& [partition, progress] : group.share_progress["t"])
    EXPECT_FALSE(progress.known) << partition;
}

TEST_F(ShareProgressReaderTest, ASlowReadLeavesThePreviousValuesAndIsNotRepeated) {
  Fill();
  persister_.states.clear();
  persister_.next_outcomes = {{.delay = absl::Hours(1)}};
  for (int i = 0; i < 2; ++i) {
    kafka::lag::ConsumerGroup group = Fill();
    EXPECT_EQ(group.topics["t"][0], 7);
    EXPECT_TRUE(group.stale);
  }
}

}  // namespace
}  // namespace dohle::server
