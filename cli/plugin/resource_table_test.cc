#include "cli/plugin/resource_table.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "operator/api/encode.h"
#include "operator/api/time_text.h"

namespace dohle::plugin {
namespace {

using k8s::Json;

TEST(ResourceTableTest, ShowsTheThroughputAndTheLagOfTopics) {
  api::TopicStatus status;
  status.conditions = {{.type = "Progressing", .status = "False"}, {.type = "Ready", .status = "True"}};
  status.partitions = 6;
  status.replicas = 3;
  status.bytes_in_per_second = api::Observed(1.5 * (1 << 20));
  status.largest_lag = api::TopicLag{"billing", 7000, 199.6};
  Json orders = k8s::ReadJson(
      R"({"metadata":{"name":"orders","creationTimestamp":"1970-01-01T00:00:01Z"},"spec":{"cluster":"main"}})");
  orders["status"] = api::EncodeStatus(status);
  const Json fresh = k8s::ReadJson(R"({"metadata":{"name":"new"},"status":{"conditions":7}})");
  EXPECT_EQ(ResourceTable(k8s::kTopics, {orders, fresh}, 46'000),
            "NAME    CLUSTER  PARTITIONS  REPLICAS  READY  IN         OUT      LAG    AGE\n"
            "orders  main     6           3         True   1.5 MiB/s  Unknown  3m20s  45s\n"
            "new" +
                std::string(70, ' ') + "\n");
}

TEST(ResourceTableTest, DurationsLookLikeThoseOfKubectl) {
  const std::pair<int64_t, const char*> cases[] = {
      {-5, "0s"},       {119, "119s"},    {120, "2m"},    {599, "9m59s"},    {659, "10m"},
      {10'799, "179m"}, {11'100, "3h5m"}, {30'000, "8h"}, {176'400, "2d1h"}, {700'000, "8d"}};
  for (const auto& [seconds, text] : cases) EXPECT_EQ(api::ShortDuration(seconds), text);
}

}  // namespace
}  // namespace dohle::plugin
