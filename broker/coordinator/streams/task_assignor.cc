#include "broker/coordinator/streams/task_assignor.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <tuple>

#include "absl/container/inlined_vector.h"
#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

// Each round moves standbys to members with less load. A few rounds nearly always leave nothing to move.
constexpr int kMaxStandbyRounds = 8;

using MemberIndexes = absl::InlinedVector<size_t, 2>;

// Counts the tasks of the members, and finds the member with the fewest.
class MemberLoads {
 public:
  explicit MemberLoads(std::span<const TaskMemberSpec> members) : loads_(members.size()) {
    std::map<std::string_view, size_t> indexes;
    for (size_t member = 0; member < members.size(); ++member) {
      const size_t process = indexes.emplace(members[member].process_id, indexes.size()).first->second;
      process_of_.push_back(process);
      processes_.resize(indexes.size());
      processes_[process].members.emplace(0, member);
    }
    for (size_t process = 0; process < processes_.size(); ++process) ranking_.insert(RankOf(process));
  }

  size_t process_count() const { return processes_.size(); }
  size_t Of(size_t member) const { return loads_[member]; }
  // Returns the member with the fewest tasks in the process of `member`.
  size_t LightestBeside(size_t member) const {
    return processes_[process_of_[member]].members.begin()->second;
  }
  bool SharesProcess(size_t member, const MemberIndexes& others) const {
    return std::ranges::any_of(others,
                               [&](size_t other) { return process_of_[other] == process_of_[member]; });
  }
  // Returns the member with the fewest tasks outside the processes of `excluded`. There must be one.
  size_t Lightest(const MemberIndexes& excluded = {}) const {
    const auto found = std::ranges::find_if(
        ranking_, [&](const Rank& rank) { return !SharesProcess(std::get<2>(rank), excluded); });
    DOHLE_CHECK(found != ranking_.end());
    return std::get<2>(*found);
  }

  void Add(size_t member) { Set(member, loads_[member] + 1); }
  void Remove(size_t member) {
    DOHLE_CHECK(loads_[member] > 0);
    Set(member, loads_[member] - 1);
  }

 private:
  struct Process {
    std::set<std::pair<size_t, size_t>> members;  // The load and the index of each member.
    size_t load = 0;
  };
  // The load of the process's lightest member, the mean load of its members, and the index of that member.
  using Rank = std::tuple<size_t, double, size_t>;

  Rank RankOf(size_t index) const {
    const Process& process = processes_[index];
    const auto [load, member] = *process.members.begin();
    return {load, static_cast<double>(process.load) / static_cast<double>(process.members.size()), member};
  }

  void Set(size_t member, size_t load) {
    Process& process = processes_[process_of_[member]];
    auto rank = ranking_.extract(RankOf(process_of_[member]));
    auto entry = process.members.extract({loads_[member], member});
    DOHLE_CHECK(!rank.empty() && !entry.empty());
    process.load = process.load - loads_[member] + load;
    entry.value().first = loads_[member] = load;
    process.members.insert(std::move(entry));
    rank.value() = RankOf(process_of_[member]);
    ranking_.insert(std::move(rank));
  }

  std::vector<size_t> loads_;
  std::vector<size_t> process_of_;
  std::vector<Process> processes_;
  std::set<Rank> ranking_;
};

struct TaskPlacement {
  const SubtopologySpec* subtopology = nullptr;
  int32_t partition = 0;
  MemberIndexes previous_active;
  MemberIndexes previous_standbys;
  std::vector<std::pair<int64_t, size_t>> states;  // The reported offsets with their members, newest first.
  MemberIndexes holders;                           // The first one has the active task.
};

// Returns all tasks in ascending order, with their previous members.
std::vector<TaskPlacement> ListPlacements(std::span<const SubtopologySpec> subtopologies,
                                          std::span<const TaskMemberSpec> members) {
  std::vector<TaskPlacement> tasks;
  std::map<std::string_view, std::pair<size_t, int32_t>> ranges;  // The first task and the number of tasks.
  for (const SubtopologySpec& subtopology : subtopologies) {
    ranges[subtopology.id] = {tasks.size(), subtopology.task_count};
    for (int32_t partition = 0; partition < subtopology.task_count; ++partition)
      tasks.push_back({&subtopology, partition});
  }
  const auto find = [&](const StreamsTask& task) -> TaskPlacement* {
    const auto range = ranges.find(task.subtopology);
    if (range == ranges.end() || task.partition < 0 || task.partition >= range->second.second) return nullptr;
    return &tasks[range->second.first + static_cast<size_t>(task.partition)];
  };
  for (size_t member = 0; member < members.size(); ++member) {
    for (const StreamsTask& previous : *members[member].previous) {
      if (TaskPlacement* task = find(previous))
        (previous.role == TaskRole::kActive ? task->previous_active : task->previous_standbys)
            .push_back(member);
    }
    for (const TaskOffset& state : members[member].offsets) {
      if (TaskPlacement* task = find(state.task)) task->states.emplace_back(state.offset, member);
    }
  }
  for (TaskPlacement& task : tasks)
    std::ranges::stable_sort(task.states, std::greater(), &std::pair<int64_t, size_t>::first);
  return tasks;
}

// `by_partition` makes an overloaded member give up some tasks of each subtopology, and not all tasks of one.
void PlaceActiveTasks(std::vector<TaskPlacement>& tasks, const std::vector<TaskPlacement*>& by_partition,
                      size_t member_count, MemberLoads& loads) {
  const size_t quota = tasks.size() / member_count;
  size_t extra_tasks = tasks.size() % member_count;  // This many members get one task more than the quota.
  const auto try_place = [&](TaskPlacement& task, size_t member) {
    if (!task.holders.empty() || loads.Of(member) >= quota + (extra_tasks > 0 ? 1 : 0)) return;
    if (loads.Of(member) == quota) --extra_tasks;
    task.holders.push_back(member);
    loads.Add(member);
  };
  for (TaskPlacement* task : by_partition) {
    for (const size_t member : task->previous_active) try_place(*task, member);
  }
  for (TaskPlacement* task : by_partition) {
    MemberIndexes standbys = task->previous_standbys;
    std::ranges::stable_sort(standbys, {}, [&loads](size_t member) { return loads.Of(member); });
    for (const size_t member : standbys) try_place(*task, member);
  }
  for (TaskPlacement* task : by_partition) {
    for (const MemberIndexes* previous : {&task->previous_active, &task->previous_standbys}) {
      for (const size_t member : *previous) try_place(*task, loads.LightestBeside(member));
    }
  }
  for (TaskPlacement* task : by_partition) {
    for (const auto& [offset, member] : task->states) try_place(*task, loads.LightestBeside(member));
  }
  for (TaskPlacement& task : tasks) {
    try_place(task, loads.Lightest());
    DOHLE_CHECK(task.holders.size() == 1);
  }
  DOHLE_CHECK(extra_tasks == 0);
}

// Moves the standbys of members with more than `threshold` tasks if that improves the balance. Returns whether it
// has moved any.
bool SpreadStandbyTasks(const std::vector<TaskPlacement*>& tasks, size_t threshold, MemberLoads& loads) {
  bool moved = false;
  for (TaskPlacement* task : tasks) {
    for (size_t i = 1; i < task->holders.size(); ++i) {
      size_t& holder = task->holders[i];
      if (loads.Of(holder) <= threshold) continue;
      MemberIndexes others = task->holders;
      others.erase(others.begin() + i);
      const size_t lightest = loads.Lightest(others);
      if (loads.Of(lightest) + 2 > loads.Of(holder)) continue;
      loads.Remove(holder);
      loads.Add(lightest);
      holder = lightest;
      moved = true;
    }
  }
  return moved;
}

void PlaceStandbyTasks(const std::vector<TaskPlacement*>& tasks, size_t replicas, size_t quota,
                       MemberLoads& loads) {
  const auto try_place = [&](TaskPlacement& task, size_t member) {
    if (task.holders.size() > replicas || loads.SharesProcess(member, task.holders)) return;
    task.holders.push_back(member);
    loads.Add(member);
  };
  for (TaskPlacement* task : tasks) {
    for (const size_t member : task->previous_standbys) try_place(*task, member);
    for (const size_t member : task->previous_active) try_place(*task, member);
    for (const auto& [offset, member] : task->states) try_place(*task, loads.LightestBeside(member));
  }
  for (TaskPlacement* task : tasks) {
    while (task->holders.size() <= replicas) try_place(*task, loads.Lightest(task->holders));
    DOHLE_CHECK(task->holders.size() == replicas + 1);
  }
  // The overloaded members come first, so that the others can usually keep their standbys.
  SpreadStandbyTasks(tasks, quota, loads);
  for (int round = 0; round < kMaxStandbyRounds; ++round) {
    if (!SpreadStandbyTasks(tasks, 0, loads)) break;
  }
}

}  // namespace

std::vector<StreamsTasks> AssignTasks(std::span<const SubtopologySpec> subtopologies,
                                      std::span<const TaskMemberSpec> members, int32_t standby_replicas) {
  if (members.empty()) return {};
  std::vector<TaskPlacement> tasks = ListPlacements(subtopologies, members);
  std::vector<TaskPlacement*> by_partition;
  for (TaskPlacement& task : tasks) by_partition.push_back(&task);
  std::ranges::stable_sort(by_partition, {}, &TaskPlacement::partition);
  MemberLoads loads(members);
  PlaceActiveTasks(tasks, by_partition, members.size(), loads);

  const size_t replicas =
      std::min(static_cast<size_t>(std::max(standby_replicas, 0)), loads.process_count() - 1);
  std::erase_if(by_partition, [](const TaskPlacement* task) { return !task->subtopology->stateful; });
  const size_t total = tasks.size() + by_partition.size() * replicas;
  PlaceStandbyTasks(by_partition, replicas, (total + members.size() - 1) / members.size(), loads);

  std::vector<StreamsTasks> targets(members.size());
  for (const TaskPlacement& task : tasks)
    targets[task.holders[0]].push_back(
        {TaskRole::kActive, std::string(task.subtopology->id), task.partition});
  for (const TaskPlacement& task : tasks) {
    for (size_t i = 1; i < task.holders.size(); ++i)
      targets[task.holders[i]].push_back(
          {TaskRole::kStandby, std::string(task.subtopology->id), task.partition});
  }
  return targets;
}

}  // namespace dohle::coordinator
