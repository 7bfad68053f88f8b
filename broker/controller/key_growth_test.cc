#include "broker/controller/key_growth.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/controller/configs.h"
#include "broker/controller/testing/test_cluster.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/format_feature.h"
#include "lib/kafka/messages/dohle_key_report.h"

namespace dohle::controller {
namespace {

class KeyGrowthTest : public ::testing::Test {
 protected:
  KeyGrowthTest() {
    cluster_.AddBrokers({1, 2});
    for (const int id : {1, 2}) {
      metadata::BrokerRegistration broker = *cluster_.image().cluster.Broker(NodeId(id));
      broker.features[std::string(kafka::kFormatFeature)] = {0, 0};
      cluster_.Set(broker);
    }
    topic_ = cluster_.AddTopic("t", {testing::Ids({1, 2}), testing::Ids({2, 1})});
    EXPECT_TRUE(Alter(kafka::kPartitionerProperty, "murmur2").ok());
  }

  ApiError Alter(std::string_view name, std::string value) {
    RecordList records;
    const ApiError error = AlterResource(cluster_.Context(), {metadata::ConfigResourceType::kTopic, "t"},
                                         {{std::string(name), ConfigOperation::Type::kSet, std::move(value)}},
                                         /*newly_created=*/false, &records);
    cluster_.Replay(records);
    return error;
  }
  // These two methods return the message of a refusal, or an empty string.
  std::string Prepare(int32_t count) {
    request_.topics.resize(1);
    request_.topics[0].name = std::string("t");
    request_.topics[0].count = count;
    request_.topics[0].assignments.reset();
    const auto decision = CreatePartitions(cluster_.Context(), request_);
    for (const auto& intent : intents_.Begin(cluster_.Context(), decision.records)) intent_ = intent;
    cluster_.Replay(decision.records);
    const auto& result = decision.response.results[0];
    if (result.error_code == 0) return "";
    EXPECT_EQ(result.error_code, kafka::ToCode(kafka::kGrowthRefused));
    return std::string(result.error_message->view());
  }
  std::string Finish() {
    RecordList records;
    const std::optional<ApiError> error =
        intents_.Finish(cluster_.Context(), intent_, request_.topics[0], &records);
    cluster_.Replay(records);
    return error.has_value() ? error->message.value_or("") : "waits";
  }
  void Send(const KeyReport& report) {
    cluster_.Replay(intents_.OnReport(cluster_.Context(), KeyReport::Decode(report.Encode()).value()));
  }
  void Confirm(int broker, kafka::MatchingKeys keys = {20, -1, -1}) {
    const KeyReport::Prepared found{keys, {"python at 10.0.0.1", "java at 10.0.0.2", "java at 10.0.0.2"}};
    Send({NodeId(broker), cluster_.next_offset - 1, {{topic_, found}}, {}});
  }
  void SendBarrier(int broker, int partition, int epoch, int64_t offset) {
    KeyReport report;
    report.broker = NodeId(broker);
    report.barriers.push_back({topic_, PartitionIndex(partition), LeaderEpoch(epoch), 4, Offset(offset)});
    Send(report);
  }
  void Switch() {
    EXPECT_EQ(Prepare(4), "");
    Confirm(1);
    Confirm(2);
    EXPECT_EQ(Finish(), "");
  }
  // Returns the number of partitions, followed by the growths.
  std::string Stored() const {
    const metadata::ConfigMap& settings = cluster_.image().configs.Topic("t");
    const auto found = settings.find(kafka::kGrowthsProperty);
    return std::to_string(cluster_.image().topics.Find("t")->partition_count()) +
           (found == settings.end() ? "" : " " + found->second);
  }

  testing::TestCluster cluster_;
  TopicId topic_;
  KeyGrowthIntents intents_;
  KeyGrowthIntents::Intent intent_;
  kafka::CreatePartitionsRequest request_;
};

TEST_F(KeyGrowthTest, AddsThePartitionsWhenAllBrokersKnowTheIntent) {
  Confirm(2);  // This report precedes the intent.
  EXPECT_EQ(Prepare(4), "");
  Confirm(1);
  EXPECT_EQ(Finish(), "waits");
  EXPECT_EQ(Stored(), "2 2>4");
  Confirm(2);
  EXPECT_EQ(Finish(), "");
  EXPECT_EQ(Stored(), "4 2>4:?,?");
  EXPECT_THAT(Prepare(8), ::testing::HasSubstr("previous growth"));
}

TEST_F(KeyGrowthTest, OnlyTheCurrentLeaderSetsOrLowersABarrier) {
  Switch();
  SendBarrier(2, 0, 0, 9);
  SendBarrier(1, 0, 1, 9);
  EXPECT_EQ(Stored(), "4 2>4:?,?");
  SendBarrier(1, 0, 0, 9);
  SendBarrier(1, 0, 0, 11);
  EXPECT_EQ(Stored(), "4 2>4:9,?");
  SendBarrier(2, 1, 0, 0);
  SendBarrier(1, 0, 0, 5);
  EXPECT_EQ(Stored(), "4 2>4:5,0");
  EXPECT_EQ(Prepare(8), "");
}

TEST_F(KeyGrowthTest, CancelsTheIntentIfABrokerIsSilent) {
  Prepare(4);
  Confirm(1);
  cluster_.now_ms += KeyGrowthIntents::kMaxPrepareMs;
  EXPECT_THAT(Finish(), ::testing::HasSubstr("Broker 2 has not confirmed"));
  EXPECT_EQ(Stored(), "2");
}

TEST_F(KeyGrowthTest, ANewControllerCancelsTheIntent) {
  Prepare(4);
  intents_ = KeyGrowthIntents();
  Confirm(1);
  EXPECT_EQ(Stored(), "2");
  EXPECT_THAT(Finish(), ::testing::HasSubstr("cancelled"));
}

TEST_F(KeyGrowthTest, RefusesAnUnverifiedPartitioner) {
  const std::pair<kafka::MatchingKeys, const char*> cases[] = {
      {{-1, 20, -1}, "=crc32"},
      {{-1, -1, -1}, "show that the producer python at 10.0.0.1 does not use murmur2. Make"},
      {{7, -1, -1}, "only 14 of the 30"}};
  for (const auto& [keys, text] : cases) {
    EXPECT_EQ(Prepare(4), "");
    Confirm(1, keys);
    Confirm(2, keys);
    EXPECT_THAT(Finish(), ::testing::HasSubstr(text));
    EXPECT_EQ(Stored(), "2");
  }
}

TEST_F(KeyGrowthTest, NamesAProducerForEachPartitionerIfTheTopicHasNone) {
  EXPECT_TRUE(Alter(kafka::kPartitionerProperty, "unknown").ok());
  Prepare(4);
  Confirm(1, {20, -1, -1});
  Confirm(2, {-1, 20, -1});
  EXPECT_THAT(Finish(),
              ::testing::HasSubstr("python at 10.0.0.1 does not use murmur2, and the producer java"));
}

TEST_F(KeyGrowthTest, RefusesWhatTheMetadataRulesOut) {
  EXPECT_THAT(Prepare(5), ::testing::HasSubstr("Ask for 6."));
  EXPECT_THAT(Prepare(2'000), ::testing::HasSubstr("Ask for fewer"));
  PartitionRegistration leaderless = cluster_.Partition("t", 1);
  leaderless.leader = kNoNode;
  cluster_.SetPartition("t", 1, leaderless);
  EXPECT_THAT(Prepare(4), ::testing::HasSubstr("Partition 1 has no leader"));
  cluster_.AddBroker(3);
  EXPECT_THAT(Prepare(4), ::testing::HasSubstr("Broker 3 does not support"));
  cluster_.SetFenced(2, true);
  EXPECT_THAT(Prepare(4), ::testing::HasSubstr("Broker 2 is fenced"));
  EXPECT_TRUE(Alter("cleanup.policy", "compact").ok());
  EXPECT_THAT(Prepare(4), ::testing::HasSubstr("compacted"));
  EXPECT_EQ(Stored(), "2");
}

TEST_F(KeyGrowthTest, AfterAGrowthAClientCanOnlyGiveUpTheOrderExplicitly) {
  Switch();
  EXPECT_FALSE(Alter(kafka::kGrowthsProperty, "2>4:0,0").ok());
  EXPECT_FALSE(Alter(kafka::kPartitionerProperty, "crc32").ok());
  RecordList records;
  const ConfigOperation deletion{std::string(kafka::kPartitionerProperty), ConfigOperation::Type::kDelete,
                                 ""};
  EXPECT_FALSE(AlterResource(cluster_.Context(), {metadata::ConfigResourceType::kTopic, "t"}, {deletion},
                             false, &records)
                   .ok());
  kafka::AlterConfigsRequest replacement;
  replacement.resources.resize(1);
  replacement.resources[0].resource_type = static_cast<int8_t>(metadata::ConfigResourceType::kTopic);
  replacement.resources[0].resource_name = std::string("t");
  const auto replaced = AlterConfigs(cluster_.Context(), replacement);
  EXPECT_EQ(replaced.response.responses[0].error_code, 0);
  EXPECT_TRUE(replaced.records.empty());
  EXPECT_TRUE(Alter(kafka::kPartitionerProperty, "none").ok());
  EXPECT_EQ(Stored(), "4");
  EXPECT_EQ(Prepare(5), "");
  EXPECT_EQ(Stored(), "5");
}

TEST_F(KeyGrowthTest, ChecksTheValuesOfAReport) {
  const KeyReport::Prepared found{{INT32_MAX, -7, 2}, {"", std::string(40'000, 'p'), ""}};
  KeyReport report{NodeId(1), Offset(5), {{topic_, found}}, {}};
  const KeyReport::Prepared decoded = KeyReport::Decode(report.Encode()).value().prepared.at(topic_);
  EXPECT_EQ(decoded.keys, (kafka::MatchingKeys{1'000, kafka::kKeysMismatch, 2}));
  EXPECT_EQ(decoded.mismatching_producers[1].size(), 128u);
  report.barriers.push_back({topic_, PartitionIndex(0), LeaderEpoch(0), 4, Offset(-1)});
  EXPECT_FALSE(KeyReport::Decode(report.Encode()).has_value());
}

TEST_F(KeyGrowthTest, RejectsAReportThatLacksAPartitioner) {
  kafka::DohleKeyReport message;
  message.prepared.emplace_back().partitioners.resize(kafka::kPartitioners.size() - 1);
  EXPECT_FALSE(KeyReport::Decode(kafka::EncodeVersionPrefixed(message, 0)).has_value());
}

TEST_F(KeyGrowthTest, RejectsATruncatedReport) {
  const KeyReport::Prepared found{{1, 2, -1}, {"", "", "shop"}};
  const std::string body = KeyReport{NodeId(1), Offset(5), {{topic_, found}}, {}}.Encode();
  for (size_t size = 0; size < body.size(); ++size)
    EXPECT_FALSE(KeyReport::Decode(body.substr(0, size)).has_value());
}

}  // namespace
}  // namespace dohle::controller
