#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "cli/ui/page_files.h"
#include "cli/ui/record_sample.h"
#include "cli/ui/routes.h"
#include "cli/ui/snapshot.h"
#include "operator/k8s/object.h"

namespace dohle::ui {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// Returns the part of `json` at the dotted `path` as text.
std::string JsonAt(const std::string& json, std::string_view path) {
  const k8s::Json parsed = k8s::ReadJson(json);
  const k8s::Json* found = parsed.is_discarded() ? nullptr : k8s::Find(parsed, path);
  return found == nullptr ? "missing in " + json : k8s::WriteJson(*found);
}

TEST(PageRoutesTest, DataNeedsTheTokenAndEveryRouteNeedsALoopbackName) {
  int data_routes = 0;
  for (const http::HttpRoute& route : PageRoutes("secret", {})) {
    const auto admits = [&](std::string host, std::string authorization) {
      return !route.check({.host = std::move(host), .authorization = std::move(authorization)}).has_value();
    };
    const bool has_data = route.path.starts_with("/api/");
    data_routes += has_data;
    EXPECT_TRUE(admits("localhost", "Bearer secret")) << route.path;
    EXPECT_FALSE(admits("example.com", "Bearer secret")) << route.path;
    EXPECT_FALSE(admits("", "Bearer secret")) << route.path;
    for (const char* wrong : {"", "Bearer ", "Bearer secre", "Bearer secrets", "Bearer Secret", "secret"})
      EXPECT_EQ(admits("localhost", wrong), !has_data) << route.path << " with " << wrong;
  }
  EXPECT_EQ(data_routes, 3);
}

TEST(PageRoutesTest, NoScriptOfThePageTurnsTextIntoMarkup) {
  for (const PageFile& file : PageFiles()) {
    if (std::string_view(file.name) == "chart.min.js") continue;
    for (const char* word : {"innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "https://"})
      EXPECT_THAT(file.text, Not(HasSubstr(word))) << file.name;
  }
}

class PageSnapshotTest : public ::testing::Test {
 protected:
  PageSnapshotTest() {
    const NodeId a(1), b(2), c(3);
    for (const NodeId id : {a, b, c})
      observation_.brokers.push_back({id, kafka::health::BrokerState::kOnline});
    observation_.quorum = {kafka::health::QuorumState::kLed, a};
    observation_.topics.push_back({.name = "orders", .min_in_sync = 1});
    std::vector<kafka::health::Partition>& partitions = observation_.topics[0].partitions;
    partitions.push_back({0, a, {a, b}, {a, b}});
    partitions.push_back({1, b, {b, a, c}, {b, a}, {c}, {a}});
    partitions[0].end_offset = 5;
    partitions[1].end_offset = 7;
    partitions[0].bytes = 50;
  }
  std::string At(std::string_view path) const { return JsonAt(ClusterJson(observation_, {}), path); }

  kafka::health::Observation observation_;
};

TEST_F(PageSnapshotTest, ShowsAMoveAndNoSumWithAnUnknownTerm) {
  EXPECT_EQ(At("topics"),
            R"([{"bytes":null,"internal":false,"name":"orders","partitions":[[1,[1,2]],)"
            R"([2,[2,1,3],{"adding":[3],"behind":[3],"removing":[1],"state":"healthy"}]],"written":12}])");
  EXPECT_EQ(At("summary"), Quoted(kafka::health::Assess(observation_, {}).summary));
}

TEST_F(PageSnapshotTest, ShowsStaleLeadersAsUnknown) {
  observation_.quorum = {kafka::health::QuorumState::kNoLeader};
  EXPECT_THAT(At("topics"),
              HasSubstr(R"([null,[1,2],{"adding":[],"behind":[],"removing":[],"state":"unknown"}])"));
  EXPECT_NE(At("verdict"), R"("healthy")");
}

TEST_F(PageSnapshotTest, KeepsHostileNamesInsideTheirStrings) {
  auto snapshot = std::make_shared<kafka::lag::LagSnapshot>();
  snapshot->groups.push_back({.group = "\"],\\\n\xff["});
  snapshot->groups.push_back({.group = "b", .members = 2});
  EXPECT_EQ(JsonAt(LagJson({snapshot, OkStatus()}), "groups"),
            R"([{"members":0,"name":"\"],\\\n)"
            "\uFFFD"
            R"([","oldest":null,"records":null,"seconds":null,"summary":"unknown","topics":[],)"
            R"("verdict":"Unknown"},)"
            R"({"members":2,"name":"b","oldest":null,"records":null,"seconds":null,"summary":"unknown",)"
            R"("topics":[],"verdict":"Unknown"}])");
}

TEST_F(PageSnapshotTest, ShowsTheStuckPartitionFirstWithItsMember) {
  kafka::lag::LagSnapshot snapshot;
  snapshot.groups.push_back({.group = "g", .members = 1});
  snapshot.groups[0].verdict = {.verdict = kafka::lag::Verdict::kStuck, .topic = "t", .partition = 1};
  snapshot.lags.push_back({"g", "t", {{.partition = 0, .records = 900, .seconds = 90}, {.partition = 1}}});
  kafka::client::GroupDescription described;
  described.member_details.push_back(
      {.id = "m", .client_id = "app", .host = "/h", .assignment = {{"t", PartitionIndex(1)}}});
  const kafka::lag::GroupLag lag = kafka::lag::LagByGroup(snapshot).at(0);
  EXPECT_EQ(
      JsonAt(GroupDetailsJson(lag, described), "partitions"),
      R"([{"members":[{"client":"app","host":"/h","id":"m"}],"named":true,"partition":1,"records":null,)"
      R"("seconds":null,"topic":"t"},)"
      R"({"members":[],"named":false,"partition":0,"records":900,"seconds":90.0,"topic":"t"}])");
  EXPECT_THAT(GroupDetailsJson(lag, absl::UnavailableError("")), HasSubstr(R"("members":null)"));
}

TEST_F(PageSnapshotTest, OmitsTheSpecAndAStalePlan) {
  const k8s::Json cluster = k8s::ReadJson(R"({"spec": {"config": {"ssl.key.password": "hunter2"}}, "status": {
      "observedGeneration": 1, "phase": "Ready", "lastHeartbeatTime": "1970-01-01T00:00:01Z",
      "plan": [{"action": "RestartBroker"}]}})");
  const std::string fresh = OperatorJson(cluster, absl::PermissionDeniedError("no role"), 2000);
  EXPECT_EQ(JsonAt(fresh, "plan"), R"([{"action":"RestartBroker"}])");
  EXPECT_THAT(JsonAt(fresh, "warnings"), HasSubstr("The events are unknown: no role"));
  EXPECT_THAT(fresh, Not(HasSubstr("hunter2")));
  const std::string stale = OperatorJson(cluster, absl::PermissionDeniedError("no role"), 86'400'000);
  EXPECT_EQ(JsonAt(stale, "plan"), "[]");
  EXPECT_EQ(JsonAt(stale, "phase"), R"("Unknown")");
}

TEST_F(PageSnapshotTest, ShowsTheKeyOrderOfItsOwnTopics) {
  const k8s::Json topic = k8s::ReadJson(
      R"({"spec": {"cluster": "main"}, "status": {"topicName": "orders", "keyOrder": {"phase": "Draining"}}})");
  const std::vector<k8s::Json> topics(1, topic);
  EXPECT_EQ(KeyOrderJson(topics, "main"), R"([{"topic":"orders","status":{"phase":"Draining"}}])");
  EXPECT_EQ(KeyOrderJson(topics, "other"), "[]");
}

TEST_F(PageSnapshotTest, LimitsTheSizeOfARecord) {
  const std::string value(1 << 20, '\0'), headers(2'000'000, '\0');
  const std::string json =
      RecordJson(0, {.offset = Offset(INT64_MAX), .value = value, .headers = {1'000'000, headers}});
  EXPECT_LT(json.size(), 12'000u);
  EXPECT_EQ(JsonAt(json, "offset"), R"("9223372036854775807")");
  EXPECT_THAT(JsonAt(json, "value"), HasSubstr("[1048576,\"AAAA"));
  EXPECT_EQ(JsonAt(json, "headerCount"), "1000000");
}

}  // namespace
}  // namespace dohle::ui
