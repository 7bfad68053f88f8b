#include "broker/server/client_metrics/subscriptions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class SubscriptionsTest : public ::testing::Test {
 protected:
  ClientSubscription Resolve() const { return Subscriptions(stored_).For(client_); }
  std::vector<std::string> Requested() const { return Resolve().RequestedMetrics(client_); }
  bool Selects(const std::string& match) {
    stored_ = {{"s", {{"metrics", "a"}, {"match", match}}}};
    return !Requested().empty();
  }

  Subscriptions::Stored stored_;
  TelemetryClient client_{Uuid(7, 7), "orders-1", "apache-kafka-java", "4.3.1", "10.0.0.7", 40112, "alice"};
};

TEST_F(SubscriptionsTest, TheBuiltInSubscriptionAppliesUntilOneIsStored) {
  EXPECT_EQ(Resolve().interval_ms, 30'000);
  EXPECT_TRUE(Resolve().Includes("org.apache.kafka.producer.request.latency.avg"));
  EXPECT_FALSE(Resolve().Includes("org.apache.kafka.producer.request.rate"));
  stored_ = {{"others", {{"metrics", "*"}, {"interval.ms", "100"}, {"match", "client_id=other"}}}};
  EXPECT_THAT(Requested(), IsEmpty());
  EXPECT_EQ(Resolve().interval_ms, 300'000);
  EXPECT_FALSE(Resolve().Includes("a"));
}

TEST_F(SubscriptionsTest, MatchingSubscriptionsAreUnited) {
  stored_ = {{"one", {{"metrics", "b.x, a"}, {"interval.ms", " 2000"}}},
             {"two", {{"metrics", "b,a,c"}, {"interval.ms", "3600000"}}}};
  EXPECT_THAT(Requested(), ElementsAre("a", "b", "c"));
  EXPECT_EQ(Resolve().interval_ms, 2000);
  EXPECT_TRUE(Resolve().Includes("b.y"));
  stored_.erase("one");
  EXPECT_EQ(Resolve().interval_ms, 300'000);
  stored_["all"] = {{"metrics", "z,*"}};
  EXPECT_THAT(Requested(), ElementsAre("*"));
  EXPECT_TRUE(Resolve().Includes("anything"));
}

TEST_F(SubscriptionsTest, AllExpressionsMustMatchFully) {
  EXPECT_TRUE(Selects("client_id = orders-\\d+,client_software_name=.*java,client_software_version=4\\..*"));
  EXPECT_TRUE(Selects("client_source_address=10.0.0.7,client_source_port=40112"));
  EXPECT_TRUE(Selects("client_instance_id=" + ToString(client_.instance_id)));
  EXPECT_TRUE(Selects("client_id=other,client_id=orders-1"));
  EXPECT_FALSE(Selects("client_id=orders"));
  EXPECT_FALSE(Selects("client_id=orders-1,client_source_port=1"));
}

TEST_F(SubscriptionsTest, AnUnusableExpressionMatchesNoClient) {
  EXPECT_FALSE(Selects("client_id=(?!other).*"));
  EXPECT_FALSE(Selects("colour=.*"));
}

TEST_F(SubscriptionsTest, TheIdChangesOnlyWithTheClientsOwnSubscription) {
  stored_ = {{"s", {{"metrics", "a"}}}};
  const int32_t id = Resolve().id;
  stored_["other"] = {{"metrics", "b"}, {"match", "client_id=other"}};
  EXPECT_EQ(Resolve().id, id);
  stored_["s"] = {{"metrics", "b"}};
  EXPECT_NE(Resolve().id, id);
  stored_["s"] = {{"metrics", "a"}, {"interval.ms", "100"}};
  EXPECT_NE(Resolve().id, id);
}

TEST_F(SubscriptionsTest, CrashingVersionsOfLibrdkafkaNeverReceivePrefixes) {
  const auto requested_from = [&](std::string_view name, std::string_view version) {
    client_.software_name = name;
    client_.software_version = version;
    return Requested();
  };
  stored_ = {{"s", {{"metrics", "a"}}}};
  EXPECT_THAT(requested_from("librdkafka", "v2.5.0"), ElementsAre("*"));
  EXPECT_THAT(requested_from("confluent-kafka-go", "2.5.1"), ElementsAre("*"));
  EXPECT_THAT(requested_from("wrapper", "1.0-rdkafka-2.5.2"), ElementsAre("*"));
  EXPECT_FALSE(Resolve().Includes("b"));
  EXPECT_THAT(requested_from("librdkafka", "2.5.3"), ElementsAre("a"));
  EXPECT_THAT(requested_from("apache-kafka-java", "2.5.0"), ElementsAre("a"));
  stored_ = {{"s", {{"interval.ms", "100"}}}};
  EXPECT_THAT(requested_from("librdkafka", "2.5.0"), IsEmpty());
}

}  // namespace
}  // namespace dohle::server
