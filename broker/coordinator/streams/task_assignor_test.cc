#include "broker/coordinator/streams/task_assignor.h"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "lib/base/xoshiro.h"
#include "tests/support/test_scale.h"

namespace dohle::coordinator {
namespace {

struct AssignedMember {
  std::string process;
  StreamsTasks tasks;
};

void Reassign(const std::vector<SubtopologySpec>& parts, int32_t standbys,
              std::vector<AssignedMember>& members) {
  std::vector<TaskMemberSpec> specs;
  for (const AssignedMember& member : members) specs.push_back({member.process, &member.tasks});
  std::vector<StreamsTasks> targets = AssignTasks(parts, specs, standbys);
  for (size_t i = 0; i < members.size(); ++i) members[i].tasks = std::move(targets.at(i));
}

int64_t ActiveCount(const AssignedMember& member) {
  return std::ranges::count(member.tasks, TaskRole::kActive, &StreamsTask::role);
}

void CheckAssignment(const std::vector<SubtopologySpec>& parts, int32_t standbys,
                     const std::vector<AssignedMember>& members) {
  std::map<std::string, std::set<StreamsTask>> processes;
  std::map<StreamsTask, int64_t> copies;
  for (const AssignedMember& member : members) {
    std::set<StreamsTask>& in_process = processes[member.process];
    EXPECT_TRUE(std::ranges::is_sorted(member.tasks));
    for (const StreamsTask& task : member.tasks) {
      ++copies[task];
      EXPECT_TRUE(in_process.insert({TaskRole::kActive, task.subtopology, task.partition}).second);
    }
  }
  std::map<StreamsTask, int64_t> expected;
  const int64_t possible_standbys = std::min<int64_t>(standbys, std::ssize(processes) - 1);
  for (const SubtopologySpec& part : parts) {
    for (int32_t index = 0; index < part.task_count; ++index) {
      expected[{TaskRole::kActive, std::string(part.id), index}] = 1;
      if (part.stateful && possible_standbys > 0)
        expected[{TaskRole::kStandby, std::string(part.id), index}] = possible_standbys;
    }
  }
  EXPECT_TRUE(copies == expected);
  const auto [fewest, most] = std::ranges::minmax_element(members, {}, ActiveCount);
  EXPECT_LE(ActiveCount(*most) - ActiveCount(*fewest), 1);
}

TEST(TaskAssignorTest, AStandbyTakesOverTheTaskOfAMemberThatHasLeft) {
  const StreamsTask first{TaskRole::kActive, "0", 0};
  std::vector<AssignedMember> members{{"p", {}}, {"q", {{TaskRole::kStandby, "0", 0}}}, {"r", {}}};
  Reassign({{"0", 1, /*stateful=*/true}}, 1, members);
  EXPECT_TRUE(members[1].tasks == StreamsTasks{first});
}

TEST(TaskAssignorTest, ATaskReturnsToTheProcessWithItsNewestState) {
  const StreamsTask first{TaskRole::kActive, "0", 0}, second{TaskRole::kActive, "0", 1};
  const StreamsTasks none;
  const TaskOffsets of_p{{first, 5}, {second, 9}}, of_q{{first, 7}};
  const std::vector<SubtopologySpec> parts{{"0", 2, /*stateful=*/true}};
  const std::vector<TaskMemberSpec> members{{"p", &none, of_p}, {"q", &none, of_q}};
  EXPECT_TRUE(AssignTasks(parts, members, 0) == (std::vector<StreamsTasks>{{second}, {first}}));
}

TEST(TaskAssignorTest, RandomGroupsGetCompleteBalancedAndStableAssignments) {
  for (const uint64_t seed : Seeds(50, 5000)) {
    SCOPED_TRACE("DOHLE_SEED=" + std::to_string(seed));
    Xoshiro random(seed);
    const auto below = [&random](size_t bound) { return static_cast<int32_t>(random.Below(bound)); };
    std::vector<SubtopologySpec> parts{{"0", 1 + below(12), true}, {"1", 1 + below(12), below(2) == 0}};
    std::vector<AssignedMember> members;
    for (int step = 0; step < 30; ++step) {
      if (members.size() > 1 && below(3) == 0) {
        members.erase(members.begin() + below(members.size()));
      } else {
        members.push_back({std::to_string(below(5))});
      }
      if (below(8) == 0) parts[0].task_count = 1 + below(12);
      const int32_t standbys = below(3);
      Reassign(parts, standbys, members);
      CheckAssignment(parts, standbys, members);
      const std::vector<AssignedMember> before = members;
      Reassign(parts, standbys, members);
      for (size_t i = 0; i < members.size(); ++i) {
        ASSERT_TRUE(std::equal(before[i].tasks.begin(), before[i].tasks.begin() + ActiveCount(before[i]),
                               members[i].tasks.begin(), members[i].tasks.begin() + ActiveCount(members[i])));
      }
    }
  }
}

}  // namespace
}  // namespace dohle::coordinator
