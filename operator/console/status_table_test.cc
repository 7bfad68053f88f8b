#include "operator/console/status_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/byte_size_text.h"
#include "lib/base/screen_text.h"

namespace dohle {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

api::Condition Condition(const char* type, const char* status, const char* message) {
  api::Condition condition;
  condition.type = type;
  condition.status = status;
  condition.message = message;
  return condition;
}

api::ClusterStatus Cluster() {
  api::ClusterStatus cluster;
  cluster.phase = api::ClusterPhase::kReady;
  cluster.replicas = 1;
  cluster.ready_replicas = api::Observed<int64_t>(1);
  cluster.brokers.resize(1);
  cluster.brokers[0].leaders = api::Observed<int64_t>(9);
  cluster.brokers[0].bytes = api::Observed<int64_t>(1536);
  cluster.listeners.resize(2);
  cluster.listeners[0].bootstrap = "localhost:9092";
  cluster.conditions = {Condition("Ready", "True", "1 of 1 brokers serve")};
  return cluster;
}

api::TopicStatus Topic(double in) {
  api::TopicStatus topic;
  topic.partitions = 3;
  topic.bytes = api::Observed<int64_t>(2048);
  topic.bytes_in_per_second = api::Observed(in);
  topic.bytes_out_per_second = topic.records_in_per_second = api::Observed(0.0);
  topic.conditions = {Condition("Ready", "True", "The topic is as asked for.")};
  return topic;
}

// Adds a Topic, or replaces the Topic with the same name.
void Set(TableInput& input, const std::string& name, const api::TopicStatus& status) {
  std::erase_if(input.topics, [&](const TopicRow& row) { return row.name == name; });
  input.topics.push_back(RowOf({"default", name}, status));
}

TEST(BytesText, ChoosesSuitableUnit) {
  EXPECT_EQ(BytesText(0), "0 B");
  EXPECT_EQ(BytesText(1023), "1023 B");
  EXPECT_EQ(BytesText(1536), "1.5 KiB");
  EXPECT_EQ(BytesText(1024.0 * 1024 * 1024), "1.0 GiB");
  EXPECT_EQ(BytesText(5e16), "45475 TiB");
}

TEST(StatusTable, AlignsItsColumns) {
  TableInput input;
  input.clusters[{"default", "quickstart"}] = Cluster();
  Set(input, "orders", Topic(100));
  api::TopicStatus behind = Topic(0);
  behind.largest_lag = api::TopicLag{"readers", 600, 12.4};
  Set(input, "a", behind);
  EXPECT_EQ(StatusTable(input, 80, 24),
            "CLUSTER     PHASE  BROKERS  LEADERS  BYTES    BOOTSTRAP\n"
            "quickstart  Ready  1/1      9        1.5 KiB  localhost:9092\n"
            "\n"
            "TOPIC   READY  PARTITIONS  BYTES    IN       OUT    LARGEST LAG\n"
            "orders  yes    3           2.0 KiB  100 B/s  0 B/s  -\n"
            "a       yes    3           2.0 KiB  0 B/s    0 B/s  600 records, 12 s (readers)\n");
}

TEST(StatusTable, ShowsUnobservedValuesAsUnknown) {
  TableInput input;
  (input.clusters[{"default", "main"}] = Cluster()).brokers.emplace_back();
  Set(input, "orders", {});
  const std::string table = StatusTable(input, 80, 24);
  EXPECT_NE(table.find("1/1      Unknown  Unknown"), std::string::npos) << table;
  EXPECT_NE(table.find("orders  Unknown  Unknown     Unknown  Unknown  Unknown  Unknown"), std::string::npos)
      << table;
}

TEST(StatusTable, CountsBrokersWithoutPods) {
  TableInput input;
  (input.clusters[{"default", "main"}] = Cluster()).brokers_summary = "1/3";
  EXPECT_THAT(StatusTable(input, 80, 24), HasSubstr(" 1/3 "));
}

TEST(StatusTable, ShowsThatAReadyTopicKeepsASetting) {
  TableInput input;
  api::TopicStatus kept = Topic(0);
  kept.conditions = {Condition("Ready", "True", "The retention stays.")};
  Set(input, "orders", kept);
  EXPECT_THAT(StatusTable(input, 80, 24), Not(HasSubstr("The retention stays.")));
  kept.conditions[0].reason = "SettingKept";
  Set(input, "orders", kept);
  EXPECT_THAT(StatusTable(input, 80, 24), HasSubstr("The retention stays."));
}

TEST(StatusTable, ShowsProblems) {
  TableInput input;
  input.clusters[{"default", "quickstart"}] = Cluster();
  input.clusters[{"default", "quickstart"}].conditions.push_back(
      Condition("Degraded", "True", "a broker is silent"));
  api::TopicStatus broken = Topic(0);
  broken.conditions = {Condition("Ready", "False", "it is in use")};
  Set(input, "orders", broken);
  input.errors = {"a.yaml:3: spec.partitions: too few"};
  const std::string table = StatusTable(input, 80, 24);
  EXPECT_THAT(table, HasSubstr("a broker is silent"));
  EXPECT_THAT(table, HasSubstr("it is in use"));
  EXPECT_THAT(table, HasSubstr("\na.yaml:3: spec.partitions: too few\n"));
}

TEST(StatusTable, ShowsTheBusiestOfManyTopics) {
  TableInput input;
  for (size_t i = 0; i < 22; ++i) {
    Set(input, "t" + std::to_string(100 + i), Topic(static_cast<double>(i)));
  }
  const std::string table = StatusTable(input, 80, 24);
  EXPECT_THAT(table, Not(HasSubstr("t102")));
  EXPECT_THAT(table, HasSubstr("t103"));
  EXPECT_THAT(table, HasSubstr("... and 3 more topics\n"));
}

TEST(StatusTable, FitsEveryTerminal) {
  TableInput input;
  input.clusters[{"default", "quickstart"}] = Cluster();
  const std::string link = "Open http://127.0.0.1/" + std::string(90, 'x');
  input.hints = {link, "Press Ctrl-C."};
  for (int count = 0; count < 40; ++count) {
    api::TopicStatus topic = Topic(0);
    topic.largest_lag = api::TopicLag{"a\n\x1b[2J" + std::string(200, 'g'), 1, 1};
    Set(input, std::string(200, 't') + std::to_string(count), topic);
    if (count % 4 == 3) input.errors.push_back("a.yaml:1: " + std::string(100, 'e'));
    for (const size_t columns : {1, 20, 80, 200}) {
      for (const size_t rows : {2, 3, 5, 10, 24, 60})
        ASSERT_LT(ScreenRows(StatusTable(input, columns, rows), columns), rows) << columns << " " << count;
    }
    const std::string table = StatusTable(input, 80, 24);
    EXPECT_THAT(table, HasSubstr("\nquickstart "));
    EXPECT_THAT(table, HasSubstr("\n" + link + "\n"));
    EXPECT_THAT(table, Not(HasSubstr("\x1b")));
    EXPECT_EQ(table.find("a.yaml:1:") != std::string::npos, !input.errors.empty());
  }
}

TEST(ChangedLines, DistinguishesNamespaces) {
  ChangedLines changed;
  TableInput input;
  input.clusters[{"default", "main"}].phase = api::ClusterPhase::kUpdating;
  input.clusters[{"other", "main"}].phase = api::ClusterPhase::kPaused;
  input.topics = {RowOf({"default", "orders"}, Topic(0)), RowOf({"other", "orders"}, api::TopicStatus())};
  EXPECT_THAT(changed.Update(input),
              ElementsAre("Cluster main is Updating", "Cluster other/main is Paused",
                          "Topic orders is ready with 3 partitions", "Topic other/orders is not ready"));
  EXPECT_THAT(changed.Update(input), IsEmpty());
}

TEST(ChangedLines, ReportsEachChangeOnce) {
  ChangedLines changed;
  TableInput input;
  input.clusters[{"default", "quickstart"}] = Cluster();
  api::TopicStatus topic = Topic(0);
  Set(input, "orders", topic);
  EXPECT_THAT(changed.Update(input),
              ElementsAre("Cluster quickstart is Ready and accepts clients at localhost:9092",
                          "Topic orders is ready with 3 partitions"));
  topic.bytes = api::Observed<int64_t>(5);
  Set(input, "orders", topic);
  EXPECT_THAT(changed.Update(input), IsEmpty());
  topic.partitions = 5;
  Set(input, "orders", topic);
  input.errors = {"a.yaml:3: no"};
  EXPECT_THAT(changed.Update(input), ElementsAre("a.yaml:3: no", "Topic orders is ready with 5 partitions"));
  EXPECT_THAT(changed.Update(input), IsEmpty());
  input.topics.clear();
  input.errors.clear();
  EXPECT_THAT(changed.Update(input),
              ElementsAre("Topic orders is no longer managed, because its resource was deleted"));
  EXPECT_THAT(changed.Update(input), IsEmpty());
}

}  // namespace
}  // namespace dohle
