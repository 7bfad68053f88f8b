#include "broker/coordinator/assignors/simple_assignor.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>

namespace dohle::coordinator {
namespace {

// Holds the members of a share group by their IDs, with the index of the subscription and the target of each.
struct SharingGroup {
  // Runs the assignor, and returns the number of partitions that members have lost.
  size_t Assign() {
    input.members.clear();
    for (const auto& [id, member] : members)
      input.members.push_back({id, std::nullopt, member.first, member.second});
    const auto assignable = [this](const AssignedPartition& partition) { return partition != excluded; };
    const std::vector<ChangedTarget> changes = AssignShared(input, assignable);
    AssignorInput reversed = input;
    std::ranges::reverse(reversed.members);
    const std::vector<ChangedTarget> same = AssignShared(reversed, assignable);
    EXPECT_TRUE(std::equal(changes.begin(), changes.end(), same.rbegin(), same.rend(),
                           [](const auto& a, const auto& b) { return a.target == b.target; }));
    size_t lost = 0;
    for (const ChangedTarget& change : changes) {
      AssignedPartitions& target = members.at(std::string(input.members[change.member].member_id)).second;
      for (const AssignedPartition& old : target) lost += !std::ranges::binary_search(change.target, old);
      target = change.target;
    }
    return lost;
  }

  void ExpectBalanced(size_t partitions) const {
    std::map<AssignedPartition, size_t> sharers;
    size_t fewest = SIZE_MAX;
    size_t most = 0;
    for (const auto& [id, member] : members) {
      EXPECT_EQ(std::ranges::adjacent_find(member.second), member.second.end());
      for (const AssignedPartition& partition : member.second) ++sharers[partition];
      fewest = std::min(fewest, member.second.size());
      most = std::max(most, member.second.size());
    }
    EXPECT_GE(fewest, 1u);
    EXPECT_LE(most - fewest, 1u);
    EXPECT_EQ(sharers.size(), partitions);
    for (const auto& [partition, count] : sharers)
      EXPECT_EQ(count, (members.size() + partitions - 1) / partitions);
  }

  AssignorInput input;
  std::map<std::string, std::pair<size_t, AssignedPartitions>> members;
  AssignedPartition excluded;
};

TEST(SimpleAssignor, StaysBalancedAndStickyWhileMembersJoinAndLeave) {
  for (size_t partitions = 2; partitions <= 13; ++partitions) {
    SharingGroup group;
    group.input.topics = {{Uuid(2, 2), static_cast<int32_t>(partitions) - 1}, {Uuid(1, 1), 1}};
    group.input.subscriptions = {{0, 1}};
    for (size_t count = 1; count <= 30; ++count) {
      SCOPED_TRACE(testing::Message() << partitions << " partitions and " << count << " members");
      group.members[std::to_string(count * 7 % 31)];
      const size_t lost = group.Assign();
      // The other members give up no more than the new one needs.
      if (count <= partitions) EXPECT_LE(lost, partitions / count);
      if (count > partitions) EXPECT_LE(lost, 1u);
      group.ExpectBalanced(partitions);
      const auto before = group.members;
      group.Assign();
      EXPECT_TRUE(group.members == before);
    }
    while (group.members.size() > 1) {
      group.members.erase(group.members.begin());
      group.Assign();
      group.ExpectBalanced(partitions);
    }
  }
}

TEST(SimpleAssignor, SharesEachTopicAmongItsSubscribersAndSkipsPartitionsWithoutAState) {
  const TopicId t(1, 1);
  const TopicId u(2, 2);
  SharingGroup group;
  group.input.topics = {{t, 3}, {u, 1}};
  group.input.subscriptions = {{0}, {0, 1, 1}, {1}};
  group.excluded = {t, 1};
  group.members = {{"a", {0, {{t, 1}, {t, 2}, {u, 0}}}}, {"b", {1, {{t, 9}}}}, {"c", {2, {}}}};
  group.Assign();
  EXPECT_TRUE(group.members["a"].second == (AssignedPartitions{{t, 2}}));
  EXPECT_TRUE(group.members["b"].second == (AssignedPartitions{{t, 0}, {u, 0}}));
  EXPECT_TRUE(group.members["c"].second == (AssignedPartitions{{u, 0}}));
}

}  // namespace
}  // namespace dohle::coordinator
