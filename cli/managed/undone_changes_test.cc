#include "cli/managed/undone_changes.h"

#include <gtest/gtest.h>

namespace dohle::cli {
namespace {

TEST(UndoneChangesTest, FollowsThePlanOfTheOperatorForATopic) {
  const kafka::ManagerMark mark{.fields = {{"setting/segment.ms", "1000"}}};
  const auto undone = [&](const SettingChange& change) {
    return !UndoneTopicSetting(mark, {change}, {{"log.retention.hours", "1"}}).empty();
  };
  EXPECT_TRUE(undone({"segment.ms", "2000"}));
  EXPECT_TRUE(undone({"segment.ms", std::nullopt}));
  EXPECT_FALSE(undone({"segment.ms", "01000"}));
  EXPECT_TRUE(undone({"max.message.bytes", "5"}));
  EXPECT_FALSE(undone({"max.message.bytes", std::nullopt}));
  // The operator keeps a retention that is longer than the default.
  EXPECT_TRUE(undone({"retention.ms", "1000"}));
  EXPECT_FALSE(undone({"retention.ms", "7200000"}));
  EXPECT_FALSE(undone({"leader.replication.throttled.replicas", "0:1"}));
}

TEST(UndoneChangesTest, LeavesTheOtherSettingsOfBrokersAlone) {
  const kafka::ManagerMark mark{
      .fields = {{"setting/log.retention.ms", "5"}, {"min-in-sync", "2"}, {"broker/3", "drained"}}};
  EXPECT_EQ(UndoneBrokerSetting(mark, "", {{"message.max.bytes", "1"}, {"log.retention.ms", "6"}}),
            "log.retention.ms");
  EXPECT_EQ(UndoneBrokerSetting(mark, "", {{"log.retention.ms", "5"}, {"min.insync.replicas", "3"}}), "");
  EXPECT_NE(UndoneBrokerSetting(mark, "", {{"min.insync.replicas", "1"}}), "");
  EXPECT_NE(UndoneBrokerSetting(mark, "2", {{"cordoned.log.dirs", "*"}}), "");
  EXPECT_EQ(UndoneBrokerSetting(mark, "3", {{"cordoned.log.dirs", "*"}}), "");
  EXPECT_NE(UndoneBrokerSetting(mark, "3", {{"cordoned.log.dirs", std::nullopt}}), "");
}

TEST(UndoneChangesTest, AcceptsOnlyTheAclsAndQuotasOfTheSpec) {
  const kafka::Acl listed{.resource_name = "orders"}, other{.resource_name = "refunds"};
  const kafka::ManagerMark mark{.fields = {{kafka::AclField(listed), ""}, {"quota/rate", "1000"}}};
  EXPECT_TRUE(UndoesAclChange(mark, listed, false) && UndoesAclChange(mark, other, true));
  EXPECT_FALSE(UndoesAclChange(mark, listed, true) || UndoesAclChange(mark, other, false));
  EXPECT_TRUE(UndoesQuotaChange(mark, "rate", 5) && UndoesQuotaChange(mark, "rate", std::nullopt));
  EXPECT_FALSE(UndoesQuotaChange(mark, "rate", 1000) || UndoesQuotaChange(mark, "other", std::nullopt));
}

TEST(UndoneChangesTest, NamesAWayToEditThatExists) {
  kafka::ManagerMark mark{"Topic", "shop", "orders", "all.yaml"};
  EXPECT_TRUE(ManagerText(mark).ends_with("`kubectl edit topics.dohle.dev orders -n shop`."));
  mark.local = true;
  EXPECT_EQ(ManagerText(mark), "The Topic shop/orders manages it. Change its manifest in all.yaml.");
}

}  // namespace
}  // namespace dohle::cli
