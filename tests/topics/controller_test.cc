// Tests the Topic controller and the measurement of its Kafka clusters against a real broker.
#include "operator/reconcile/topic_controller.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>

#include "lib/env/posix/test_seed.h"
#include "operator/measurements.h"
#include "operator/reconcile/kafka/kafka_clients.h"
#include "operator/runtime/metrics.h"
#include "tests/topics/world.h"

namespace dohle::sim {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class TopicControllerTest : public testing::Test {
 protected:
  TopicControllerTest()
      : seed_(env::TestSeed()),
        trace_(__FILE__, __LINE__, testing::Message() << "DOHLE_SEED=" << seed_),
        world_(seed_),
        controller_({world_.env(),
                     world_.executor(),
                     *world_.api,
                     world_.events,
                     "",
                     {},
                     [this](const k8s::ObjectName&) { return world_.kafka; },
                     {},
                     {}}),
        kafka_(world_.env().transport, world_.executor()),
        measurements_({world_.env(), world_.executor(), kafka_, [this] { return targets_; },
                       [this] { return leads_; }}) {
    controller_.Watch(stop_);
    EXPECT_TRUE(world_.RunUntil([this] { return controller_.synced(); }, absl::Seconds(10)));
    controller_.Act();
  }
  ~TopicControllerTest() override {
    stop_.Stop();
    kafka_.Close();
    const auto stop = [](reconcile::TopicController* controller) -> env::Task<bool> {
      co_await controller->Stop();
      co_return true;
    };
    world_.Do(stop(&controller_));
  }
  bool ReadySoon(const std::string& name) {
    return world_.RunUntil([&] { return world_.Ready(name); }, absl::Seconds(30));
  }
  bool GoneSoon(const std::string& name) {
    return world_.RunUntil([&] { return !world_.Find(name).has_value(); }, absl::Seconds(30));
  }

  const uint64_t seed_;
  const testing::ScopedTrace trace_;
  TopicsWorld world_;
  env::StopSignal stop_;
  reconcile::TopicController controller_;
  reconcile::KafkaClients kafka_;
  std::vector<Measurements::Target> targets_;
  bool leads_ = true;
  Measurements measurements_;
};

TEST_F(TopicControllerTest, DropsGroupSomeTimeAfterItsLastTopic) {
  world_.Apply("orders", 1);
  ASSERT_TRUE(ReadySoon("orders"));
  EXPECT_EQ(controller_.groups().size(), 1u);
  world_.Remove("orders");
  ASSERT_TRUE(GoneSoon("orders"));
  EXPECT_EQ(controller_.groups().size(), 1u) << "older copies may still refer to the deleted group";
  EXPECT_TRUE(world_.RunUntil([&] { return controller_.groups().empty(); }, absl::Minutes(30)));
  world_.Apply("orders", 2);
  EXPECT_TRUE(ReadySoon("orders"));
  EXPECT_EQ(controller_.groups().size(), 1u);
}

TEST_F(TopicControllerTest, AClusterIsPublishedOnceAndOnlyByTheLeader) {
  runtime::OperatorMetrics metrics;
  metrics.AddSource([this](runtime::MetricSink& sink) { measurements_.Collect(sink); });
  // Waits until the family has a sample for the topic under exactly these cluster labels.
  const auto published = [&](const std::string& family, const std::vector<std::string>& clusters) {
    const auto matches = [&] {
      std::vector<std::string> found;
      std::istringstream page(metrics.Collect());
      for (std::string line; std::getline(page, line);) {
        if (!line.starts_with(family + "{")) continue;
        found.push_back(line.substr(family.size() + 1, line.find(",topic=") - family.size() - 1));
      }
      return found == clusters;
    };
    return world_.RunUntil(matches, absl::Seconds(30));
  };
  const std::string rate = "dohle_topic_records_in_per_second";
  const std::string bootstrap = world_.kafka.bootstrap;
  world_.Apply("orders", 1);
  ASSERT_TRUE(ReadySoon("orders"));
  targets_ = {{"b/=second", bootstrap}, {"a/=first", bootstrap}};
  env::Spawn(world_.executor(), measurements_.Run(&stop_));
  EXPECT_TRUE(published(rate, {R"(namespace="a",dohle_cluster="first")"}));
  EXPECT_TRUE(published("kafka_topic_partitions", {R"(namespace="a",dohle_cluster="first")"}));
  EXPECT_TRUE(measurements_.Of("b/=second", "orders").has_value());

  targets_.push_back({"default/demo", bootstrap, /*managed=*/true});
  EXPECT_TRUE(published(rate, {R"(namespace="default",dohle_cluster="demo")"}));
  EXPECT_THAT(metrics.Collect(), Not(HasSubstr("\nkafka_"))) << "the brokers publish these series";
  EXPECT_TRUE(measurements_.Of("a/=first", "orders").has_value());

  leads_ = false;
  EXPECT_THAT(metrics.Collect(), Not(HasSubstr(rate)));
  leads_ = true;
  targets_.clear();
  EXPECT_TRUE(published(rate, {}));
  EXPECT_FALSE(measurements_.Of("default/demo", "orders").has_value());
}

}  // namespace
}  // namespace dohle::sim
