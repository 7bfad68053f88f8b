#include "cli/plugin/events.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/k8s/object.h"
#include "operator/local/testing/store_fixture.h"

namespace dohle::plugin {
namespace {

class EventListTest : public local::StoreTest {
 protected:
  void AddResource(const k8s::Resource& resource, const std::string& name, const std::string& cluster = "") {
    k8s::Json object = k8s::NewObject(resource, {"default", name});
    object["spec"]["cluster"] = cluster;
    ASSERT_TRUE(Do(store().Create(resource, object)).ok());
  }
  void AddEvent(const k8s::Resource& resource, const std::string& name, int first_age_s, int last_age_s) {
    k8s::Json event = k8s::NewObject(k8s::kEvents, {"default", name});
    event["regarding"] = {
        {"apiVersion", resource.ApiVersion()}, {"kind", std::string(resource.kind)}, {"name", name}};
    event["eventTime"] = k8s::FormatMicroTime(now_ms_ - first_age_s * 1000);
    if (last_age_s != first_age_s)
      event["series"]["lastObservedTime"] = k8s::FormatMicroTime(now_ms_ - last_age_s * 1000);
    ASSERT_TRUE(Do(store().Create(k8s::kEvents, event)).ok());
  }

  const int64_t now_ms_ = node().env().clock.WallTimeMs();
};

TEST_F(EventListTest, ListsTheEventsOfOneClusterInTheOrderOfTime) {
  AddResource(k8s::kClusters, "main");
  AddResource(k8s::kClusters, "other");
  AddResource(k8s::kTopics, "foreign", "other");
  AddEvent(k8s::kTopics, "repeated", 300, 1);
  AddEvent(k8s::kTopics, "b", 20, 20);
  AddEvent(k8s::kTopics, "a", 20, 20);
  AddEvent(k8s::kClusters, "main", 200, 200);
  AddEvent(k8s::kPods, "main-broker-0", 10, 10);
  AddEvent(k8s::kTopics, "foreign", 5, 5);
  AddEvent(k8s::kClusters, "other", 5, 5);
  AddEvent(k8s::kPods, "web", 5, 5);
  const cli::Table table = EventTable(Do(ListClusterEvents(&store(), {"default", "main"})).value(), now_ms_);
  std::string listed;
  for (const std::vector<cli::Cell>& row : table.rows) listed += row[0].text + " " + row[3].text + ", ";
  EXPECT_EQ(listed,
            "3m20s Cluster/main, 20s Topic/b, 20s Topic/a, 10s Pod/main-broker-0, 1s Topic/repeated, ");
}

}  // namespace
}  // namespace dohle::plugin
