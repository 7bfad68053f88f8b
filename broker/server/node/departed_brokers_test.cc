#include "broker/server/node/departed_brokers.h"

#include <gtest/gtest.h>

#include <memory>
#include <utility>

#include "broker/metadata/delta.h"

namespace dohle::server {
namespace {

constexpr NodeId kBroker{2};

class TurnedClock : public env::Clock {
 public:
  int64_t WallTimeMs() const override { return 0; }
  env::MonotonicTime Now() const override { return now_; }
  void Advance(absl::Duration by) { now_ = now_ + by; }

 private:
  env::MonotonicTime now_{1};
};

metadata::ImagePtr With(bool fenced, NodeId leader = kBroker, bool in_controlled_shutdown = false) {
  auto image = std::make_shared<metadata::MetadataImage>();
  metadata::BrokerRegistration registration;
  registration.id = kBroker;
  registration.fenced = fenced;
  registration.in_controlled_shutdown = in_controlled_shutdown;
  image->cluster.brokers.Set(kBroker, registration);
  metadata::PartitionRegistration partition;
  partition.leader = leader;
  metadata::TopicImage topic;
  topic.partitions.Set(PartitionIndex(0), partition);
  image->topics.by_id.Set(TopicId(1, 2), topic);
  return image;
}

class DepartedBrokersTest : public testing::Test {
 protected:
  void Publish(metadata::ImagePtr next) {
    metadata::MetadataUpdate update{std::exchange(image_, next), next, {}};
    update.changes.brokers.insert(kBroker);
    departed_.RecordChanges(update);
  }

  TurnedClock clock_;
  metadata::ImagePtr image_ = std::make_shared<metadata::MetadataImage>();
  DepartedBrokers departed_{clock_, absl::Seconds(9)};
};

TEST_F(DepartedBrokersTest, ListsFencedBrokerUntilLingerExpires) {
  Publish(With(false));
  EXPECT_FALSE(departed_.DepartedRecently(kBroker));
  Publish(With(true));
  EXPECT_TRUE(departed_.DepartedRecently(kBroker));
  clock_.Advance(absl::Milliseconds(8999));
  Publish(With(true));
  EXPECT_TRUE(departed_.DepartedRecently(kBroker))
      << "Another change to the broker does not restart the period.";
  clock_.Advance(absl::Milliseconds(1));
  EXPECT_FALSE(departed_.DepartedRecently(kBroker));
}

TEST_F(DepartedBrokersTest, DropsUnregisteredBrokerImmediately) {
  Publish(With(false));
  Publish(With(true));
  Publish(std::make_shared<metadata::MetadataImage>());
  EXPECT_FALSE(departed_.DepartedRecently(kBroker));
}

TEST_F(DepartedBrokersTest, ListsBrokerAfterControlledShutdown) {
  Publish(With(false));
  Publish(With(true, kNoNode, /*in_controlled_shutdown=*/true));
  EXPECT_TRUE(departed_.DepartedRecently(kBroker));
}

TEST_F(DepartedBrokersTest, ListsBrokerThatLedNoPartition) {
  Publish(With(false, NodeId(1)));
  Publish(With(true, NodeId(1)));
  EXPECT_TRUE(departed_.DepartedRecently(kBroker));
}

TEST_F(DepartedBrokersTest, DropsBrokerWhenItIsUnfenced) {
  Publish(With(false));
  Publish(With(true));
  Publish(With(false));
  EXPECT_FALSE(departed_.DepartedRecently(kBroker));
}

TEST_F(DepartedBrokersTest, DoesNotListBrokerFencedBeforeStartup) {
  Publish(With(true));
  EXPECT_FALSE(departed_.DepartedRecently(kBroker));
}

}  // namespace
}  // namespace dohle::server
