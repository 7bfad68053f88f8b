#include "broker/controller/metadata_limits.h"

#include <gtest/gtest.h>

#include "broker/controller/decision_runner.h"
#include "broker/controller/restart_permits.h"
#include "broker/controller/testing/test_cluster.h"
#include "broker/metadata/user_registry_record.h"
#include "lib/kafka/attachments.h"
#include "lib/kafka/user_registry.h"

namespace dohle::controller {
namespace {

class MetadataLimitsTest : public ::testing::Test {
 protected:
  using Type = metadata::ConfigResourceType;

  MetadataLimitsTest() {
    cluster_.AddBrokers({1, 2});
    topic_ = cluster_.AddTopic("orders", {testing::Ids({1}), testing::Ids({1, 2})});
    cluster_.SetConfig(Type::kTopic, "orders", "segment.ms", "1000");
    cluster_.SetConfig(Type::kUserRegistry, "users", "alice", User(kafka::UserRecord::State::kActive));
  }
  static std::string User(kafka::UserRecord::State state) {
    return kafka::FormatUserRecord({.state = state, .owner = "uid", .generation = 1});
  }
  static VersionedRecord NewAcl(kafka::AclPermission permission) {
    kafka::AccessControlEntryRecord record;
    record.id = Uuid(1, 1);
    record.permission_type = static_cast<int8_t>(permission);
    return {std::move(record), 0};
  }
  RecordList NewTopic(std::string name) const {
    kafka::TopicRecord record;
    record.name = std::move(name);
    record.topic_id = Uuid(2, 2);
    return {{record, 0},
            metadata::ToRecord(record.topic_id, PartitionIndex(0), cluster_.Partition("orders"),
                               metadata::kLatestMetadataVersion)};
  }
  VersionedRecord Reassignment() const {
    kafka::PartitionChangeRecord record;
    record.topic_id = topic_;
    record.partition_id = 0;
    record.replicas = std::vector<int32_t>{1, 2};
    return {std::move(record), 0};
  }
  // Returns whether `records` are accepted when every kind has reached `times` its limit.
  bool Accepts(const RecordList& records, int64_t times = 1) const {
    MetadataImage full = cluster_.image();
    const int64_t mib = times << 20;
    full.usage = {300'000 * times, 64 * mib, 16 * mib, 16 * mib, 4 * mib, 32 * mib, 32 * mib, 128 * mib};
    RecordList counts;
    return MetadataLimits()
        .Admit(full, CheckReplayable(full, EncodeRecords(records).value()).value(), records, "", &counts)
        .ok();
  }

  testing::TestCluster cluster_;
  TopicId topic_;
};

TEST_F(MetadataLimitsTest, RefusesGrowthOfEveryKind) {
  for (const Type type :
       {Type::kTopic, Type::kBroker, Type::kGroup, Type::kClientMetrics, Type::kUserRegistry}) {
    EXPECT_TRUE(Accepts({ConfigChange({type, "7"}, "key", "value")}, 0));
    EXPECT_FALSE(Accepts({ConfigChange({type, "7"}, "key", "value")}));
  }
  EXPECT_FALSE(Accepts({ConfigChange({Type::kBroker, "001"}, "key", "value")}));
  EXPECT_FALSE(Accepts({NewAcl(kafka::AclPermission::kAllow)}));
  EXPECT_FALSE(Accepts(NewTopic("more")));
  const metadata::ConfigResource attachments{Type::kUserRegistry,
                                             std::string(kafka::kAttachmentsResourceName)};
  EXPECT_TRUE(Accepts({ConfigChange(attachments, "key", "value")}, 0));
  EXPECT_FALSE(Accepts({ConfigChange(attachments, "key", "value")}));
}

TEST_F(MetadataLimitsTest, LeavesAWayOutFarAboveTheLimits) {
  EXPECT_TRUE(Accepts({ConfigChange({Type::kTopic, "orders"}, "segment.ms", std::nullopt)}, 2));
  EXPECT_TRUE(Accepts({ConfigChange({Type::kTopic, "orders"}, "segment.ms", "2000")}, 2));
  EXPECT_TRUE(Accepts({ConfigChange({Type::kTopic, "orders"}, "retention.ms", "1")}, 2));
  EXPECT_TRUE(Accepts({ConfigChange({Type::kBroker, "1"}, kRestartPermit, "1")}, 2));
  VersionedRecord revocation =
      ConfigChange({Type::kUserRegistry, "users"}, "alice", User(kafka::UserRecord::State::kRevoking));
  revocation.record = metadata::ToStoredForm(std::get<kafka::ConfigRecord>(revocation.record));
  EXPECT_TRUE(Accepts({revocation}, 2));
  EXPECT_TRUE(Accepts(NewTopic("__consumer_offsets"), 2));
  EXPECT_TRUE(Accepts({Reassignment()}, 2));
}

TEST_F(MetadataLimitsTest, DenyingAclsHaveALimitedMargin) {
  EXPECT_TRUE(Accepts({NewAcl(kafka::AclPermission::kDeny)}));
  EXPECT_FALSE(Accepts({NewAcl(kafka::AclPermission::kDeny)}, 2));
}

TEST_F(MetadataLimitsTest, UsageReturnsToZero) {
  cluster_.Replay(Reassignment());
  cluster_.SetPartition("orders", 1, cluster_.Partition("orders", 1));
  EXPECT_EQ(cluster_.image().usage.replicas, 4);
  cluster_.SetConfig(Type::kTopic, "orders", "segment.ms", "1000000");
  cluster_.Replay(NewAcl(kafka::AclPermission::kAllow));
  kafka::RemoveAccessControlEntryRecord acl;
  acl.id = Uuid(1, 1);
  kafka::RemoveTopicRecord topic;
  topic.topic_id = topic_;
  cluster_.Replay(
      RecordList{{acl, 0}, {topic, 0}, ConfigChange({Type::kUserRegistry, "users"}, "alice", std::nullopt)});
  EXPECT_EQ(cluster_.image().usage, metadata::MetadataUsage());
}

TEST_F(MetadataLimitsTest, AClientThatHasFilledALimitDoesNotBlockTheOthers) {
  constexpr int64_t kLimit = 16 << 20;
  MetadataLimits limits;
  MetadataImage image = cluster_.image();
  const RecordList records = {ConfigChange({Type::kGroup, "g"}, "key", "value")};
  const auto add = [&](std::string_view client, int64_t bytes) {
    MetadataImage after = image;
    after.usage.group_settings_bytes += bytes;
    RecordList counts;
    if (!limits.Admit(image, after, records, client, &counts).ok()) return false;
    image = CheckReplayable(after, EncodeRecords(counts).value()).value();
    return true;
  };
  EXPECT_TRUE(add("greedy", kLimit));
  EXPECT_FALSE(add("greedy", 1));
  EXPECT_FALSE(add("other", kLimit / 64));
  EXPECT_TRUE(add("other", 1000));
  // A client can replace its entries any number of times.
  for (int i = 0; i < 5; ++i) EXPECT_TRUE(add("other", 100'000) && add("other", -100'000));
  // The second controller does not know the greedy client. It grants a part of the reserve, which no later one repeats.
  limits = MetadataLimits();
  while (add("greedy", 1000)) ASSERT_LT(image.usage.group_settings_bytes, kLimit + kLimit / 64);
  limits = MetadataLimits();
  EXPECT_FALSE(add("greedy", 1000));
  EXPECT_TRUE(add("other", 1000));
  EXPECT_EQ(image.configs.Find(Type::kBroker, metadata::kUserRegistryBroker).size(), 2u);
  EXPECT_TRUE(add("greedy", -kLimit / 2));
  EXPECT_TRUE(image.configs.Find(Type::kBroker, metadata::kUserRegistryBroker).empty());
}

}  // namespace
}  // namespace dohle::controller
