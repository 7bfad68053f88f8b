#include "broker/server/client_metrics/client_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/server/client_metrics/testing/test_otlp.h"
#include "broker/server/metrics/catalogue.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/env/sim/sim_world.h"
#include "lib/kafka/compression.h"

namespace dohle::server {
namespace {

using kafka::Codec;
using ::testing::HasSubstr;
using ::testing::Not;

class ClientMetricsTest : public ::testing::Test {
 protected:
  static constexpr size_t kMaxPushBytes = 100'000;

  ClientMetricsTest() {
    context_.client_id = "orders";
    Subscribe("*");
    EXPECT_EQ(Get(), "NONE");
  }

  template <typename T>
  auto Await(env::Task<T> task) {
    return env::RunInWorld(world_, *env_.executors[0], std::move(task));
  }
  void Subscribe(const std::string& metrics) {
    constexpr auto kType = metadata::ConfigResourceType::kClientMetrics;
    auto image = std::make_shared<metadata::MetadataImage>();
    image->configs.by_resource.Set(metadata::ConfigsImage::Key(kType, "s"),
                                   {{"metrics", metrics}, {"interval.ms", "10000"}});
    const metadata::MetadataUpdate update{image, image, {.configs = {{kType, "s"}}}};
    Await(metrics_.Publish(update));
  }
  // Like a client, it keeps the ids of a successful response for the following requests.
  std::string Get() {
    const kafka::GetTelemetrySubscriptionsRequest request{push_.client_instance_id};
    subscription_ = *Await(metrics_.GetSubscriptions(context_, request));
    if (subscription_.error_code == 0) {
      push_.client_instance_id = subscription_.client_instance_id;
      push_.subscription_id = subscription_.subscription_id;
    }
    return std::string(kafka::Name(kafka::ErrorFromCode(subscription_.error_code)));
  }
  std::string Push(const std::string& payload = otlp::Delta("a.total", 1), Codec codec = Codec::kNone) {
    kafka::PushTelemetryRequest request = push_;
    if (codec != Codec::kNone) request.compression_type = static_cast<int8_t>(codec);
    request.metrics = *kafka::Compress(codec, payload);
    return std::string(
        kafka::Name(kafka::ErrorFromCode(Await(metrics_.Push(context_, request))->error_code)));
  }
  std::string Page() { return *Await(metrics_.Scrape()); }
  void Pass(int seconds) { world_.RunFor(absl::Seconds(seconds)); }
  static auto HasTotal(int value) {
    return HasSubstr(
        R"(org_apache_kafka_a_total{user="ANONYMOUS",client_id="orders",client_software_name="unknown"} )" +
        std::to_string(value) + "\n");
  }

  env::SimWorld world_{1};
  env::Env& env_ = world_.AddNode("broker").env();
  RecordWorkers workers_{env_.blocking_pool, 0};
  ClientMetrics metrics_{env_, workers_, {kMaxPushBytes, /*max_series=*/10'000}};
  ConnectionInfo connection_;
  RequestContext context_{connection_, std::span<char>(), env::MonotonicTime()};
  kafka::GetTelemetrySubscriptionsResponse subscription_;
  kafka::PushTelemetryRequest push_;
};

TEST_F(ClientMetricsTest, ANewClientReceivesAnIdAndItsSubscription) {
  const Uuid id = subscription_.client_instance_id;
  EXPECT_FALSE(id.is_zero());
  EXPECT_THAT(subscription_.accepted_compression_types, ::testing::ElementsAre(4, 3, 1, 2));
  EXPECT_THAT(subscription_.requested_metrics, ::testing::ElementsAre("*"));
  EXPECT_EQ(subscription_.push_interval_ms, 10'000);
  EXPECT_EQ(subscription_.telemetry_max_bytes, 100'000);
  EXPECT_TRUE(subscription_.delta_temporality);
  Pass(10);
  EXPECT_EQ(Get(), "NONE");
  EXPECT_EQ(subscription_.client_instance_id, id);
}

TEST_F(ClientMetricsTest, AnEarlyGetIsThrottled) {
  Pass(9);
  EXPECT_EQ(Get(), "THROTTLING_QUOTA_EXCEEDED");
  EXPECT_EQ(Push(), "NONE");
  Pass(9);
  EXPECT_EQ(Get(), "THROTTLING_QUOTA_EXCEEDED");
  Pass(1);
  EXPECT_EQ(Get(), "NONE");
}

TEST_F(ClientMetricsTest, AnEarlyPushIsThrottledUnlessItIsTheFirstOrTheLast) {
  EXPECT_EQ(Push(), "NONE");
  Pass(9);
  EXPECT_EQ(Push(), "THROTTLING_QUOTA_EXCEEDED");
  Pass(1);
  EXPECT_EQ(Push(), "NONE");
  push_.terminating = true;
  EXPECT_EQ(Push(), "NONE");
  EXPECT_THAT(Page(), HasTotal(3));
}

TEST_F(ClientMetricsTest, AnotherConnectionStartsAfresh) {
  EXPECT_EQ(Push(), "NONE");
  ++connection_.client_port;
  EXPECT_EQ(Push(), "NONE");
}

TEST_F(ClientMetricsTest, AnOldSubscriptionIdMakesTheClientAskAgain) {
  EXPECT_EQ(Push(), "NONE");
  Subscribe("org.apache.kafka.a");
  EXPECT_EQ(Push(), "UNKNOWN_SUBSCRIPTION_ID");
  EXPECT_EQ(Get(), "NONE");
  EXPECT_THAT(subscription_.requested_metrics, ::testing::ElementsAre("org.apache.kafka.a"));
  EXPECT_EQ(Get(), "THROTTLING_QUOTA_EXCEEDED");
  EXPECT_EQ(Push(), "NONE");
  EXPECT_THAT(Page(), HasTotal(2));
}

TEST_F(ClientMetricsTest, AnUnknownCompressionMakesTheClientAskAgain) {
  push_.compression_type = 5;
  EXPECT_EQ(Push(), "UNSUPPORTED_COMPRESSION_TYPE");
  EXPECT_EQ(Get(), "NONE");
}

TEST_F(ClientMetricsTest, ALargePushIsRefusedBeforeAndAfterDecompression) {
  const std::string large = otlp::Delta("a.total", 1) + otlp::Bytes(9, std::string(kMaxPushBytes, 'x'));
  for (const Codec codec : {Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    EXPECT_EQ(Push(large, codec), "TELEMETRY_TOO_LARGE");
    EXPECT_EQ(Get(), "THROTTLING_QUOTA_EXCEEDED");
    Pass(10);
  }
  EXPECT_THAT(Page(), Not(HasSubstr("org_apache")));
}

TEST_F(ClientMetricsTest, APushAfterTheLastOneIsInvalid) {
  push_.terminating = true;
  EXPECT_EQ(Push(), "NONE");
  push_.terminating = false;
  Pass(10);
  EXPECT_EQ(Push(), "INVALID_REQUEST");
}

TEST_F(ClientMetricsTest, APushWithAReservedIdIsInvalid) {
  for (const Uuid id : {Uuid(), Uuid(0, 1)}) {
    push_.client_instance_id = id;
    EXPECT_EQ(Push(), "INVALID_REQUEST");
  }
}

TEST_F(ClientMetricsTest, AMalformedPushRecordsNothing) {
  EXPECT_EQ(Push(otlp::Delta("a.total", 1) + "\x0a\x05"), "INVALID_RECORD");
  Pass(10);
  push_.compression_type = static_cast<int8_t>(Codec::kZstd);
  EXPECT_EQ(Push(), "INVALID_RECORD");
  Pass(10);
  EXPECT_EQ(Push(""), "NONE");
  EXPECT_THAT(Page(), Not(HasSubstr("org_apache")));
}

TEST_F(ClientMetricsTest, SmallAndLargePushesWorkWithEveryCodec) {
  std::string large = otlp::Delta("a.total", 1);
  for (int i = 0; i < 1000; ++i) large += otlp::Gauge("b" + std::to_string(i), i);
  for (const Codec codec : {Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    for (const std::string& payload : {otlp::Delta("a.total", 1), large}) {
      EXPECT_EQ(Push(payload, codec), "NONE");
      Pass(10);
    }
  }
  EXPECT_THAT(Page(), HasTotal(10));
  EXPECT_THAT(Page(), HasSubstr("\ndohle_client_metrics_series 1000\n"));
  EXPECT_THAT(Page(), HasSubstr("{reason=\"limit\"} 5\n"));
}

TEST_F(ClientMetricsTest, APushWithoutMemoryClosesTheConnection) {
  connection_.charge_memory = [](int64_t) { return false; };
  Push(otlp::Gauge("a", 1) + otlp::Gauge("b", 1) + otlp::Gauge("c", 1));
  EXPECT_EQ(context_.close_reason(), CloseReason::kMemory);
  EXPECT_THAT(Page(), Not(HasSubstr("org_apache")));
}

TEST_F(ClientMetricsTest, SeriesExpireAfterThreeIntervals) {
  Push();
  Pass(29);
  EXPECT_THAT(Page(), HasTotal(1));
  EXPECT_THAT(Page(), HasSubstr("\ndohle_client_metrics_instances 1\n"));
  Pass(2);
  // The push itself removes the expired series, so the counter starts again.
  Push(otlp::Delta("a.total", 5));
  EXPECT_THAT(Page(), HasTotal(5));
  Pass(61);
  EXPECT_THAT(Page(), Not(HasSubstr("org_apache")));
  EXPECT_THAT(Page(), HasSubstr("\ndohle_client_metrics_instances 0\n"));
}

TEST_F(ClientMetricsTest, NoMetricOfTheBrokerHasTheClientsPrefix) {
  for (const MetricInfo& info : MetricCatalogue()) EXPECT_FALSE(info.name.starts_with("org_")) << info.name;
}

}  // namespace
}  // namespace dohle::server
