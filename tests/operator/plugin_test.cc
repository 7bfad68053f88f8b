#include "cli/plugin/plugin.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/k8s/object.h"
#include "operator/local/testing/store_fixture.h"
#include "operator/resources/names.h"
#include "tests/operator/faulty_client.h"

namespace dohle::plugin {
namespace {

using Action = PluginCommand::Action;
using k8s::Json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

const k8s::ObjectName kName{"kafka", "main"};

class PluginTest : public local::StoreTest {
 protected:
  PluginTest() {
    Create(k8s::kClusters, kName, {{"spec", {{"brokers", 3}}}});
    Create(k8s::kTopics, {"kafka", "orders"}, {{"spec", {{"cluster", "main"}, {"partitions", 1}}}});
    Create(k8s::kTopics, {"kafka", "other"}, {{"spec", {{"cluster", "another"}, {"partitions", 1}}}});
    Create(k8s::kConfigMaps, {"kafka", "main-config"},
           {{"metadata", {{"labels", {{"dohle.dev/cluster", "main"}}}}}});
    Create(k8s::kConfigMaps, {"kafka", "foreign"}, Json::object());
    const Json status = k8s::ReadJson(R"({"status": {"brokers": [{"id": 0}, {"id": 1}, {"id": 2}]}})");
    EXPECT_TRUE(Do(store().MergePatch(k8s::kClusters, kName, status, k8s::Subresource::kStatus)).ok());
  }
  void Create(const k8s::Resource& resource, const k8s::ObjectName& name, const Json& more) {
    Json object = k8s::NewObject(resource, name);
    object.merge_patch(more);
    const StatusOr<Json> created = Do(store().Create(resource, object));
    ASSERT_TRUE(created.ok()) << created.status();
  }
  std::string Run(Action action, std::vector<std::string> arguments) {
    const auto command = ReadPluginCommand(action, {std::move(arguments), {}});
    if (!command.ok()) return std::string(Message(command.status()));
    const StatusOr<std::string> output = Do(RunPlugin(&store(), *command, "kafka", 1'800'000'000'000));
    return output.ok() ? *output : std::string(Message(output.status()));
  }
  std::string Annotation(const std::string& key) {
    const StatusOr<Json> cluster = Do(store().Get(k8s::kClusters, kName));
    return std::string(k8s::ReadMeta(*cluster)->Annotation(key));
  }
};

TEST_F(PluginTest, StopsAndStartsBrokers) {
  EXPECT_EQ(Run(Action::kStop, {"main", "2", "0"}),
            "kafka/main: the brokers with these ids will not run: 0,2\n");
  EXPECT_EQ(Annotation("dohle.dev/stop"), "0,2");
  EXPECT_EQ(Run(Action::kStart, {"main", "0"}), "kafka/main: the brokers with these ids will not run: 2\n");
  const auto hibernated = [&] {
    return k8s::FindBool(Do(store().Get(k8s::kClusters, kName)).value(), "spec.hibernated", false);
  };
  Run(Action::kStop, {"main", "all"});
  EXPECT_TRUE(hibernated());
  EXPECT_THAT(Run(Action::kStart, {"main", "2"}), HasSubstr("Run `kubectl dohle start main all`"));
  EXPECT_EQ(Run(Action::kStart, {"main", "all"}), "kafka/main: all brokers will run\n");
  EXPECT_EQ(Annotation("dohle.dev/stop"), "");
  EXPECT_FALSE(hibernated());
}

TEST_F(PluginTest, RefusesToRestartStoppedNodes) {
  Run(Action::kStop, {"main", "1"});
  EXPECT_THAT(Run(Action::kRestart, {"main", "1"}), HasSubstr("Run `kubectl dohle start main 1`"));
  Run(Action::kStop, {"main", "all"});
  EXPECT_THAT(Run(Action::kRestart, {"main", "all"}), HasSubstr("Run `kubectl dohle start main all`"));
  EXPECT_EQ(Annotation("dohle.dev/roll"), "");
}

TEST_F(PluginTest, StatusWarnsOfDegradedTopicsOfTheCluster) {
  const Json degraded = k8s::ReadJson(R"({"status": {"conditions": [{"type": "Degraded", "status": "True",
      "reason": "InvalidSpec", "message": "", "lastTransitionTime": "2027-01-15T08:00:00Z"}]}})");
  ASSERT_TRUE(
      Do(store().MergePatch(k8s::kTopics, {"kafka", "other"}, degraded, k8s::Subresource::kStatus)).ok());
  EXPECT_THAT(Run(Action::kStatus, {"main"}), Not(HasSubstr("degraded")));
  ASSERT_TRUE(
      Do(store().MergePatch(k8s::kTopics, {"kafka", "orders"}, degraded, k8s::Subresource::kStatus)).ok());
  EXPECT_THAT(Run(Action::kStatus, {"main"}), HasSubstr("1 Topic is degraded, such as orders."));
}

TEST_F(PluginTest, StopsOnlyNodesThatExist) {
  for (const Action action : {Action::kStop, Action::kStart})
    EXPECT_THAT(Run(action, {"main", "0", "7"}), HasSubstr("the Cluster main has no node with the id 7"));
  EXPECT_EQ(Annotation("dohle.dev/stop"), "");
  // This broker has no Pod, so only its claim shows that it exists.
  Create(k8s::kPersistentVolumeClaims, {"kafka", "data-main-7"},
         {{"metadata", {{"labels", {{"dohle.dev/cluster", "main"}, {resources::IdLabelOf(7), "7"}}}}}});
  EXPECT_EQ(Run(Action::kStop, {"main", "7"}), "kafka/main: the brokers with these ids will not run: 7\n");
}

// Returns `stale` from the first Get(), as if another client had updated the object right after that read.
class StaleReadClient : public tests::FaultyClient {
 public:
  using FaultyClient::FaultyClient;
  env::Task<StatusOr<Json>> Get(k8s::Resource resource, k8s::ObjectName name) override {
    if (stale.is_null()) return FaultyClient::Get(resource, std::move(name));
    return TakeStale();
  }
  Json stale;

 private:
  env::Task<StatusOr<Json>> TakeStale() {
    StatusOr<Json> object(absl::in_place, stale);
    stale = nullptr;
    co_return object;
  }
};

TEST_F(PluginTest, StopKeepsConcurrentUpdate) {
  StaleReadClient client(store(), node().env().random);
  client.stale = Do(store().Get(k8s::kClusters, kName)).value();
  Run(Action::kStop, {"main", "0"});
  const auto command = ReadPluginCommand(Action::kStop, {{"main", "1"}, {}});
  EXPECT_TRUE(Do(RunPlugin(&client, *command, "kafka", 0)).ok());
  EXPECT_EQ(Annotation("dohle.dev/stop"), "0,1");
}

TEST_F(PluginTest, SetsAnnotationsAndShowsStatus) {
  Run(Action::kRestart, {"main", "all"});
  EXPECT_EQ(Annotation("dohle.dev/roll"), "2027-01-15T08:00:00Z");
  EXPECT_THAT(Run(Action::kApprove, {"main", "3f"}), HasSubstr("has no plan with the id 3f"));
  const Json waiting = k8s::ReadJson(R"({"status": {"upgrade": {"planId": "3f"}}})");
  ASSERT_TRUE(Do(store().MergePatch(k8s::kClusters, kName, waiting, k8s::Subresource::kStatus)).ok());
  Run(Action::kApprove, {"main", "3f"});
  EXPECT_EQ(Annotation("dohle.dev/approve"), "3f");
  EXPECT_THAT(Run(Action::kStatus, {"main"}), HasSubstr("kafka/main"));
  EXPECT_THAT(Run(Action::kPlan, {"nobody"}), HasSubstr("there is no Cluster nobody in the namespace kafka"));
}

TEST_F(PluginTest, ReportContainsOnlyObjectsOfCluster) {
  const std::string report = Run(Action::kReport, {"main"});
  EXPECT_THAT(report, HasSubstr("orders"));
  EXPECT_THAT(report, HasSubstr("main-config"));
  EXPECT_THAT(report, Not(HasSubstr("\"other\"")));
  EXPECT_THAT(report, Not(HasSubstr("foreign")));
}

TEST(PluginLogsTest, BuildsKubectlArguments) {
  const auto all = ReadPluginCommand(Action::kLogs, {{"main"}, {{"--follow", {""}}, {"--context", {"c"}}}});
  EXPECT_THAT(LogsArguments(*all, "ns"),
              ElementsAre("logs", "--namespace", "ns", "--container", "broker", "--context", "c", "--follow",
                          "--prefix", "--tail=-1", "--max-log-requests=100", "--ignore-errors", "--selector",
                          "dohle.dev/cluster=main"));
  const auto one = ReadPluginCommand(Action::kLogs, {{"main", "1"}, {}});
  EXPECT_THAT(LogsArguments(*one, "ns"),
              ElementsAre("logs", "--namespace", "ns", "--container", "broker", "main-broker-1"));
}

}  // namespace
}  // namespace dohle::plugin
