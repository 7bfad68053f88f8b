#include "cli/export/manifests.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace dohle::cli {
namespace {

using k8s::Json;
using testing::HasSubstr;

class ExportTest : public testing::Test {
 protected:
  void Grant(std::string principal, kafka::AclOperation operation, bool allow = true,
             std::string host = "*") {
    contents_.acls.push_back({kafka::AclResourceType::kTopic, "orders", kafka::AclPatternType::kLiteral,
                              principal, host, operation,
                              allow ? kafka::AclPermission::kAllow : kafka::AclPermission::kDeny});
  }
  std::vector<Json> Export() { return ExportManifests(contents_, "shop", findings_); }
  std::string Text() const { return strimzi::FindingsText(findings_); }

  ClusterContents contents_;
  std::vector<strimzi::Finding> findings_;
};

TEST_F(ExportTest, ATopicKeepsItsEffectiveSettings) {
  contents_.topics.push_back(
      {"orders",
       6,
       3,
       {{"segment.ms", "1000"}, {"dohle.link.result", "{}"}, {"message.format.version", "2.8"}},
       {{"retention.ms", "604800000"}, {"max.message.bytes", "5000000"}, {"min.compaction.lag.ms", "0"}}});
  EXPECT_EQ(Export().at(0)["spec"],
            Json::parse(R"({"cluster": "shop", "partitions": 6, "replicas": 3, "config":
      {"segment.ms": "1000", "retention.ms": "604800000", "max.message.bytes": "5000000"}})"));
  EXPECT_THAT(Text(), HasSubstr("Topic orders: "));
  EXPECT_EQ(findings_.size(), 1u);
}

TEST_F(ExportTest, SimilarNamesStayApart) {
  for (const char* name : {"a-b", "a_b", "A_b", "__"}) contents_.topics.push_back({name, 1, 1, {}, {}});
  std::set<std::string> names;
  for (const Json& topic : Export()) names.insert(topic["metadata"]["name"].get<std::string>());
  EXPECT_EQ(names.size(), 4u);
  EXPECT_EQ(Export().at(1)["spec"]["topicName"], "a_b");
}

TEST_F(ExportTest, AUserGetsItsAclsAndThoseOfEveryone) {
  Grant("User:alice", kafka::AclOperation::kWrite);
  Grant("User:alice", kafka::AclOperation::kRead);
  Grant("User:*", kafka::AclOperation::kDelete, /*allow=*/false);
  contents_.scram_users = {"alice"};
  contents_.quotas[{{"user", "alice"}}] = {{"producer_byte_rate", 1024}, {"request_percentage", 0.2}};
  EXPECT_EQ(Export().at(0)["spec"], Json::parse(R"({"cluster": "shop", "authentication": {"type": "SCRAM"},
      "quotas": {"producerByteRate": "1024", "requestPercentage": 1}, "authorization": {"acls": [
        {"resource": {"type": "Topic", "name": "orders"}, "operations": ["Read", "Write"]},
        {"resource": {"type": "Topic", "name": "orders"}, "type": "Deny", "operations": ["Delete"]}]}})"));
}

TEST_F(ExportTest, NamesWhatItCannotExpress) {
  Grant("User:CN=bob,O=acme", kafka::AclOperation::kRead);
  Grant("User:eve", kafka::AclOperation::kAll);
  Grant("User:eve", kafka::AclOperation::kRead, /*allow=*/false, "host.example.com");
  Grant("Group:admins", kafka::AclOperation::kAll);
  contents_.quotas[{{"client-id", std::nullopt}}] = {{"producer_byte_rate", 1}};
  const std::vector<Json> manifests = Export();
  ASSERT_EQ(manifests.size(), 1u);
  EXPECT_EQ(manifests[0]["spec"]["authentication"]["username"], "CN=bob,O=acme");
  for (const char* object : {"User:eve", "Group:admins", "client-id=<default>"})
    EXPECT_THAT(Text(), HasSubstr(object));
}

}  // namespace
}  // namespace dohle::cli
