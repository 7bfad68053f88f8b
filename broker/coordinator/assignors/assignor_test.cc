#include "broker/coordinator/assignors/assignor.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <random>
#include <set>
#include <string>

#include "tests/support/test_scale.h"

namespace dohle::coordinator {
namespace {

struct TestMember {
  std::set<size_t> topics;
  std::optional<std::string> instance_id;
  int64_t next_heartbeat_ms = 0;
  AssignedPartitions target;
};

AssignedPartition PartitionOf(size_t topic, int32_t partition) { return {TopicId(1, topic), partition}; }

// A group whose topics are identified by their index.
struct TestGroup {
  // Applies the assignor, and returns the number of changed targets. `seed` shuffles the input.
  size_t Run(Assignor assignor, uint64_t seed = 0) {
    std::mt19937_64 random(seed);
    std::vector<size_t> positions(partitions.size());
    std::iota(positions.begin(), positions.end(), size_t{0});
    std::shuffle(positions.begin(), positions.end(), random);
    AssignorInput input;
    input.topics.resize(partitions.size());
    for (size_t t = 0; t < partitions.size(); ++t)
      input.topics[positions[t]] = {TopicId(1, t), partitions[t]};
    for (const auto& [id, member] : members) {
      input.members.push_back(
          {id, member.instance_id, input.subscriptions.size(), member.target, member.next_heartbeat_ms});
      std::vector<size_t>& subscription = input.subscriptions.emplace_back();
      for (const size_t topic : member.topics)
        subscription.insert(subscription.end(), 1 + random() % 2, positions[topic]);
    }
    std::shuffle(input.members.begin(), input.members.end(), random);
    const std::vector<ChangedTarget> changes = Assign(assignor, input);
    for (const ChangedTarget& change : changes) {
      AssignedPartitions& target = members.at(std::string(input.members.at(change.member).member_id)).target;
      EXPECT_NE(change.target, target);
      target = change.target;
    }
    return changes.size();
  }

  // Returns a text such as "a: 0/0 1/0; b: 0/1", where 1/0 is partition 0 of topic 1.
  std::string Targets() const {
    std::string text;
    for (const auto& [id, member] : members) {
      text += fmt::format("{}{}:", text.empty() ? "" : "; ", id);
      for (const auto& one : member.target)
        text += fmt::format(" {}/{}", one.topic.bytes()[15], one.partition);
    }
    return text;
  }

  bool MayOwn(const TestMember& member, const AssignedPartition& one) const {
    const size_t topic = one.topic.bytes()[15];
    return member.topics.contains(topic) && one.partition >= 0 && one.partition < partitions[topic];
  }

  std::vector<int32_t> partitions;
  std::map<std::string, TestMember> members;
};

void ExpectSingleOwnership(const TestGroup& group) {
  std::set<AssignedPartition> wanted;
  std::multiset<AssignedPartition> owned;
  for (const auto& [id, member] : group.members) {
    for (const size_t topic : member.topics) {
      for (int32_t i = 0; i < group.partitions[topic]; ++i) wanted.insert(PartitionOf(topic, i));
    }
    EXPECT_TRUE(std::ranges::is_sorted(member.target));
    for (const AssignedPartition& one : member.target) EXPECT_TRUE(group.MayOwn(member, one));
    owned.insert(member.target.begin(), member.target.end());
  }
  EXPECT_TRUE(std::ranges::equal(owned, wanted)) << group.Targets();
}

// Checks that no move of a partition to another subscriber would improve the balance.
void ExpectBalance(const TestGroup& group) {
  for (const auto& [id, owner] : group.members) {
    for (const auto& [other_id, other] : group.members) {
      if (owner.target.size() <= other.target.size() + 1) continue;
      for (const AssignedPartition& one : owner.target)
        ASSERT_FALSE(group.MayOwn(other, one)) << group.Targets();
    }
  }
}

// Returns the most partitions that a balanced assignment can leave in place, if the subscriptions are equal.
size_t MostKept(const TestGroup& before) {
  const auto total = static_cast<size_t>(std::reduce(before.partitions.begin(), before.partitions.end()));
  const size_t quota = total / before.members.size();
  size_t kept = 0;
  size_t above_quota = 0;
  for (const auto& [id, member] : before.members) {
    size_t valid = 0;
    for (const AssignedPartition& one : member.target) valid += before.MayOwn(member, one) ? 1 : 0;
    kept += std::min(valid, quota);
    above_quota += valid > quota ? 1 : 0;
  }
  return kept + std::min(above_quota, total % before.members.size());
}

size_t CountKept(const TestGroup& before, const TestGroup& after) {
  size_t kept = 0;
  for (const auto& [id, member] : before.members) {
    for (const auto& one : member.target)
      kept += std::ranges::binary_search(after.members.at(id).target, one) ? 1 : 0;
  }
  return kept;
}

// Changes a group at random. The group always has at least one member afterwards.
class GroupChanger {
 public:
  GroupChanger(uint64_t seed, bool equal_subscriptions) : random_(seed), equal_(equal_subscriptions) {}

  void Change(TestGroup& group) {
    if (group.partitions.empty()) group.partitions.resize(1 + random_() % 5);
    for (uint64_t changes = 1 + random_() % 3; changes > 0; --changes) {
      const std::string id = fmt::format("m{}", random_() % 12);
      if (random_() % 3 == 0) {
        group.partitions[random_() % group.partitions.size()] = static_cast<int32_t>(random_() % 20);
      } else if (random_() % 3 == 0) {
        group.members.erase(id);
      } else {
        Subscribe(group, id);
      }
    }
    if (group.members.empty()) Subscribe(group, "m0");
    for (auto& [id, member] : group.members) member.next_heartbeat_ms = static_cast<int64_t>(random_() % 4);
  }

  // Adds partitions to the targets that may be invalid or have another owner.
  void Damage(TestGroup& group) {
    for (auto& [id, member] : group.members) {
      std::set<AssignedPartition> target(member.target.begin(), member.target.end());
      for (int i = 0; i < 3; ++i)
        target.insert(PartitionOf(random_() % 7, static_cast<int32_t>(random_() % 24) - 2));
      member.target.assign(target.begin(), target.end());
    }
  }

 private:
  void Subscribe(TestGroup& group, const std::string& id) {
    TestMember& member = group.members[id];
    member.topics.clear();
    for (size_t topic = 0; topic < group.partitions.size(); ++topic) {
      if (equal_ || random_() % 2 == 0) member.topics.insert(topic);
    }
    if (random_() % 4 == 0) member.instance_id = fmt::format("i{}", random_());
  }

  std::mt19937_64 random_;
  const bool equal_;
};

// Calls `check` with the group before and after the assignor has run, for many random changes.
template <typename Check>
void ForRandomChanges(Assignor assignor, bool equal_subscriptions, bool damage, Check check) {
  for (const uint64_t seed : Seeds(20, 200)) {
    SCOPED_TRACE(fmt::format("repeat with DOHLE_SEED={}", seed));
    GroupChanger changer(seed, equal_subscriptions);
    TestGroup group;
    for (uint64_t step = 0; step < 25; ++step) {
      changer.Change(group);
      if (damage) changer.Damage(group);
      const TestGroup before = group;
      group.Run(assignor, step);
      ExpectSingleOwnership(group);
      TestGroup shuffled = before;
      shuffled.Run(assignor, step + 100);
      EXPECT_EQ(shuffled.Targets(), group.Targets());
      EXPECT_EQ(shuffled.Run(assignor), 0U) << "A second computation moved partitions.";
      check(before, group);
      if (testing::Test::HasFailure()) return;
    }
  }
}

TEST(AssignorTest, FindsAssignorsByTheirExactNames) {
  EXPECT_EQ(FindAssignor("uniform"), Assignor::kUniform);
  EXPECT_EQ(FindAssignor("range"), Assignor::kRange);
  EXPECT_EQ(FindAssignor("Range"), std::nullopt);
}

TEST(AssignorTest, AcceptsGroupsWithoutMembersOrTopics) {
  for (const Assignor assignor : {Assignor::kUniform, Assignor::kRange}) {
    EXPECT_EQ((TestGroup{{3}, {}}).Run(assignor), 0U);
    TestGroup group{{}, {{"a", {.target = {PartitionOf(0, 0)}}}}};
    EXPECT_EQ(group.Run(assignor), 1U);
    EXPECT_EQ(group.Targets(), "a:");
  }
}

TEST(RangeAssignorTest, ServesStaticMembersFirstAndSplitsEachTopicAmongItsSubscribers) {
  TestGroup group{{5, 5, 1}, {{"a", {{0, 1, 2}}}, {"b", {{0}, "y"}}, {"c", {{0, 1, 2}, "x"}}}};
  group.Run(Assignor::kRange);
  EXPECT_EQ(group.Targets(), "a: 0/4 1/3 1/4; b: 0/2 0/3; c: 0/0 0/1 1/0 1/1 1/2 2/0");
}

TEST(RangeAssignorTest, GivesConsecutiveRangesOfAlmostEqualSize) {
  ForRandomChanges(Assignor::kRange, false, true, [](const TestGroup&, const TestGroup& group) {
    for (size_t topic = 0; topic < group.partitions.size(); ++topic) {
      std::map<std::string, const TestMember*> subscribers;  // "i..." sorts before "m...".
      for (const auto& [id, member] : group.members) {
        if (member.topics.contains(topic)) subscribers[member.instance_id.value_or(id)] = &member;
      }
      auto remaining = static_cast<int32_t>(subscribers.size());
      int32_t next = 0;
      for (const auto& [key, member] : subscribers) {
        const int32_t end = next + (group.partitions[topic] - next + remaining - 1) / remaining;
        --remaining;
        for (; next < end; ++next)
          EXPECT_TRUE(std::ranges::binary_search(member->target, PartitionOf(topic, next)));
      }
    }
  });
}

TEST(UniformAssignorTest, BalancesEqualSubscriptionsWithTheFewestMoves) {
  ForRandomChanges(Assignor::kUniform, true, false, [](const TestGroup& before, const TestGroup& after) {
    ExpectBalance(after);
    EXPECT_EQ(CountKept(before, after), MostKept(before)) << before.Targets() << "\n" << after.Targets();
  });
}

TEST(UniformAssignorTest, BalancesDifferentSubscriptionsAndRepairsDamagedTargets) {
  for (const bool damage : {false, true}) {
    ForRandomChanges(Assignor::kUniform, false, damage,
                     [](const TestGroup&, const TestGroup& after) { ExpectBalance(after); });
  }
}

TEST(UniformAssignorTest, ANewMemberGetsPartitionsOfEveryTopic) {
  TestGroup group{{4, 2}, {{"a", {{0, 1}}}}};
  group.Run(Assignor::kUniform);
  group.members["b"].topics = {0, 1};
  group.Run(Assignor::kUniform);
  EXPECT_EQ(group.Targets(), "a: 0/0 0/1 1/0; b: 0/2 0/3 1/1");
}

TEST(UniformAssignorTest, PrefersToMoveFreePartitionsToBalanceDifferentSubscriptions) {
  TestGroup group{{2, 2, 6},
                  {{"a", {.topics = {0, 2}, .target = {PartitionOf(0, 0), PartitionOf(0, 1)}}},
                   {"b", {{1, 2}}},
                   {"c", {{0, 1}}}}};
  const TestGroup before = group;
  group.Run(Assignor::kUniform);
  ExpectBalance(group);
  EXPECT_EQ(CountKept(before, group), 1U)
      << "Member c needs all of topic 1, but only one partition of topic 0.";
}

TEST(UniformAssignorTest, MovesPartitionsOfTheMembersThatHeartbeatNext) {
  TestGroup group{{2000}, {}};
  for (int i = 0; i < 1000; ++i) group.members[fmt::format("m{}", i)] = {{0}, std::nullopt, (i + 400) % 1000};
  group.Run(Assignor::kUniform);
  group.members["new"] = {{0}, std::nullopt, 5000};
  EXPECT_EQ(group.Run(Assignor::kUniform), 2U);
  EXPECT_EQ(group.members["m600"].target.size(), 1U);
  group.members.erase("new");
  group.Run(Assignor::kUniform);
  group.members.erase("m0");
  EXPECT_EQ(group.Run(Assignor::kUniform), 2U);
  EXPECT_EQ(group.members["m600"].target.size(), 3U);
  EXPECT_EQ(group.members["m601"].target.size(), 3U);
}

// At full scale, an assignor that visits every subscriber of every topic would need billions of steps.
TEST(AssignorTest, ManyMembersCanShareASubscriptionToManyTopics) {
  const size_t count = Scaled<size_t>(5000, 50'000);
  std::vector<std::string> ids(count);
  AssignorInput input;
  input.subscriptions.resize(2);
  for (size_t i = 0; i < count; ++i) {
    ids[i] = fmt::format("m{}", i);
    input.topics.push_back({TopicId(1, i), 1});
    input.subscriptions[0].push_back(i);
    if (i > 0) input.subscriptions[1].push_back(i);
    input.members.push_back({ids[i], std::nullopt, i % 2, {}, 0});
  }
  EXPECT_EQ(Assign(Assignor::kUniform, input).size(), count);
  EXPECT_EQ(Assign(Assignor::kRange, input).size(), 1U);
}

}  // namespace
}  // namespace dohle::coordinator
