#include "broker/server/client_metrics/samples.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "broker/server/client_metrics/testing/test_otlp.h"

namespace dohle::server {
namespace {

class SamplesTest : public ::testing::Test {
 protected:
  // Returns one line for each sample, without the common start of the names.
  std::string Read(const std::string& payload) const {
    const auto samples = ReadSamples(kafka::Codec::kNone, payload, client_, subscription_, {1 << 20, 5});
    if (!samples.ok()) return "malformed";
    std::string text;
    for (const auto& [key, value] : samples->values) {
      EXPECT_TRUE(key.family.starts_with("org_apache_kafka_")) << key.family;
      text += key.family.substr(std::string_view("org_apache_kafka_").size());
      for (const auto& [name, label] : key.labels) text += fmt::format(" {}={}", name, label);
      text += value.empty() ? " none\n" : fmt::format(" {}\n", value.value());
    }
    if (samples->invalid > 0) text += fmt::format("{} invalid\n", samples->invalid);
    if (samples->over_limit > 0) text += fmt::format("{} over the limit\n", samples->over_limit);
    return text;
  }

  TelemetryClient client_;
  ClientSubscription subscription_{.prefixes = {""}};
};

TEST_F(SamplesTest, OnlyKnownAttributesBecomeLabels) {
  client_ = {.instance_id = Uuid(1, 2), .client_id = "c", .software_name = "java", .user = "alice"};
  const std::string attributes = otlp::Attribute("partition", "3") + otlp::Attribute("topic", "t") +
                                 otlp::Attribute("topic", "again") + otlp::Attribute("user", "bob") +
                                 otlp::Attribute("node_id", "node-1") + otlp::Attribute("namespace", "x");
  const std::string resource =
      otlp::Attribute("group_member_id", "m", 1) + otlp::Attribute("group_id", "g", 1);
  EXPECT_EQ(Read(otlp::Gauge("a.avg", 1.5, attributes, resource)),
            "a_avg user=alice client_id=c client_software_name=java group_id=g node_id=1 topic=t partition=3 "
            "1.5\n");
}

TEST_F(SamplesTest, ReadsIntegersAndFieldsInAnyOrder) {
  const std::string node =
      otlp::Bytes(7, otlp::Bytes(2, otlp::Number(3, ~uint64_t{0})) + otlp::Bytes(1, "node.id"));
  const std::string gauge = otlp::Bytes(5, otlp::Bytes(1, node + otlp::Fixed64(6, int64_t{-7})));
  EXPECT_EQ(Read(otlp::Metric(gauge + otlp::Number(99, 1) + otlp::Name("a"))), "a node_id=-1 -7\n");
}

TEST_F(SamplesTest, TheNameDeterminesTheType) {
  const std::string cumulative =
      otlp::Bytes(7, otlp::Bytes(1, otlp::Fixed64(4, 4.0)) + otlp::Number(2, 2) + otlp::Number(3, 1));
  EXPECT_EQ(Read(otlp::Delta("a.total", 1) + otlp::Gauge("a.total", 2) + otlp::Delta("b", -3) +
                 otlp::Metric(otlp::Name("c.total") + cumulative)),
            "a_total 1\na_total_value 2\nb_total 0\nc_total_value 4\n");
}

TEST_F(SamplesTest, PointsOfOneSeriesAreCombinedByName) {
  std::string payload;
  for (const char* name : {"a.avg", "a.max", "a.min", "a.rate"}) {
    for (const double value : {2.0, 6.0, std::nan(""), 1.0})
      payload += otlp::Gauge(name, value, otlp::Attribute("thread_id", fmt::to_string(value)));
  }
  EXPECT_EQ(Read(payload + otlp::Gauge("idle", std::nan(""))),
            "a_avg 3\na_max 6\na_min 1\na_rate 9\nidle none\n");
}

TEST_F(SamplesTest, ADeltaThatCouldOverflowACounterIsDropped) {
  EXPECT_EQ(Read(otlp::Delta("a", 1e308) + otlp::Delta("a", 1)), "a_total 1\n1 invalid\n");
}

TEST_F(SamplesTest, ThePointsOfOneSeriesCountAgainstTheLimit) {
  const std::string payload = otlp::Gauge("a", 1) + otlp::Gauge("a", 2) + otlp::Gauge("a", 3);
  const auto read = [&](size_t max_points) {
    return ReadSamples(kafka::Codec::kNone, payload, client_, subscription_, {1 << 20, 5, max_points})
        .status()
        .code();
  };
  EXPECT_EQ(read(3), StatusCode::kOk);
  EXPECT_EQ(read(2), StatusCode::kResourceExhausted);
}

TEST_F(SamplesTest, HostileNamesCannotImitateOtherMetrics) {
  const std::string point = otlp::Bytes(5, otlp::Bytes(1, otlp::Fixed64(4, 1.0)));
  EXPECT_EQ(
      Read(otlp::Metric(otlp::Bytes(1, "kafka_brokers") + point) + otlp::Metric(point) +
           otlp::Gauge(std::string(kMaxClientMetricNameBytes, 'x'), 1) + otlp::Gauge("A 1\nup{}\xff", 1)),
      "a_1_up___ 1\n3 invalid\n");
}

TEST_F(SamplesTest, HostileLabelValuesAreDropped) {
  for (const std::string& value :
       {std::string("\xff"), std::string("a\nup 0"), std::string(1, '\0'),
        std::string(kMaxClientSeriesBytes, 'x'), std::string(kMaxClientSeriesBytes / 2, '"')}) {
    client_.client_id = "";
    EXPECT_EQ(Read(otlp::Gauge("a", 1, otlp::Attribute("topic", value))), "1 invalid\n");
    client_.client_id = value;
    EXPECT_EQ(Read(otlp::Gauge("a", 1)), "1 invalid\n");
  }
}

TEST_F(SamplesTest, UnsubscribedAndExcessPointsAreOmitted) {
  subscription_.prefixes = {"org.apache.kafka.a"};
  std::string payload = otlp::Gauge("b", 1);
  for (const char* name : {"a1", "a2", "a3", "a4", "a5", "a6", "a1"}) payload += otlp::Delta(name, 1);
  EXPECT_EQ(Read(payload), "a1_total 2\na2_total 1\na3_total 1\na4_total 1\na5_total 1\n1 over the limit\n");
}

TEST_F(SamplesTest, DamagedMessagesAreRejectedOrRead) {
  const std::string message =
      otlp::Gauge("a", 1, otlp::Attribute("topic", "t"), otlp::Attribute("group_id", "g", 1));
  for (size_t size = 1; size < message.size(); ++size) EXPECT_EQ(Read(message.substr(0, size)), "malformed");
  // These changes include every wrong wire type. Read() checks the names, and the sanitizers check the rest.
  for (size_t position = 0; position < message.size(); ++position) {
    for (const int flipped : {1, 2, 3, 4, 5, 6, 7, 0x40, 0x80}) {
      std::string damaged = message;
      damaged[position] = static_cast<char>(damaged[position] ^ flipped);
      Read(damaged);
    }
  }
}

}  // namespace
}  // namespace dohle::server
