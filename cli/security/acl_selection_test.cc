#include "cli/security/acl_selection.h"

#include <gtest/gtest.h>

namespace dohle::cli {
namespace {

TEST(AclSelectionTest, BothRolesShareDescribe) {
  const Invocation both{
      {}, {{"--principal", {"User:a"}}, {"--topic", {"t"}}, {"--producer", {""}}, {"--consumer", {""}}}};
  EXPECT_EQ(AclsToCreate(both).value().size(), 4u);
}

TEST(AclSelectionTest, AnEmptyValueNeverWidensADeletion) {
  const kafka::Acl acl{
      .resource_name = "t", .principal = "User:a", .host = "*", .permission = kafka::AclPermission::kAllow};
  const Invocation matching{{}, {{"--principal", {"User:a"}}}};
  EXPECT_TRUE(SelectAcls(matching, AclPurpose::kDelete).value().at(0).Matches(acl));
  for (const char* flag : {"--principal", "--topic", "--host", "--operation", "--pattern", "--permission"}) {
    Invocation invocation = matching;
    invocation.flags[flag] = {""};
    const auto filters = SelectAcls(invocation, AclPurpose::kDelete);
    EXPECT_FALSE(filters.ok() && filters->at(0).Matches(acl)) << flag;
  }
  EXPECT_FALSE(SelectAcls({}, AclPurpose::kDelete).ok());
}

}  // namespace
}  // namespace dohle::cli
