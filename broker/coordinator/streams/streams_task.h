// The unit that a streams group assigns to its members (KIP-1071). A task processes one partition of each source
// topic of a subtopology. The types are plain values.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace dohle::coordinator {

// Kafka Streams numbers its subtopologies. The limit matters because every task holds a copy of the ID.
inline constexpr size_t kMaxSubtopologyIdBytes = 32;
// The subtopologies of a group may read this many partitions in total, which also limits the number of tasks.
inline constexpr size_t kMaxStreamsInputPartitions = 50'000;
// Within all three limits, the assignment of a single member fits into one batch.
inline constexpr size_t kMaxSubtopologies = 2'000;

enum class TaskRole : uint8_t {
  kActive,   // The member processes the records.
  kStandby,  // The member keeps a copy of the task's state.
  kWarmup,   // Like kStandby. Neither Dohle nor Apache Kafka 4.4 assigns this role.
};

struct StreamsTask {
  TaskRole role = TaskRole::kActive;
  std::string subtopology;
  int32_t partition = 0;

  friend auto operator<=>(const StreamsTask&, const StreamsTask&) = default;
  template <typename H>
  friend H AbslHashValue(H hash, const StreamsTask& task) {
    return H::combine(std::move(hash), task.role, task.subtopology, task.partition);
  }
};
using StreamsTasks = std::vector<StreamsTask>;  // Distinct and in ascending order.

// These functions overload those in member.h.
inline std::optional<StreamsTask> StandbyOf(const StreamsTask& active) {
  if (active.role != TaskRole::kActive) return std::nullopt;
  return StreamsTask{TaskRole::kStandby, active.subtopology, active.partition};
}
inline std::optional<StreamsTask> ActiveOf(const StreamsTask& standby) {
  if (standby.role != TaskRole::kStandby) return std::nullopt;
  return StreamsTask{TaskRole::kActive, standby.subtopology, standby.partition};
}

// The sum of the offsets in the changelogs of a task. The role of `task` is always kActive.
struct TaskOffset {
  StreamsTask task;
  int64_t offset = 0;
};
using TaskOffsets = std::vector<TaskOffset>;  // In ascending order of the tasks, which are distinct.

// Adds `task` to a message's list for its role. The tasks of one subtopology must be added consecutively. The list
// owns its text.
template <typename TaskIds>
TaskIds& ListTask(const StreamsTask& task, std::vector<TaskIds>& list) {
  if (list.empty() || list.back().subtopology_id.view() != task.subtopology)
    list.emplace_back().subtopology_id = std::string(task.subtopology);
  list.back().partitions.push_back(task.partition);
  return list.back();
}

// Returns the list for `role` in a message that has the fields active_tasks, standby_tasks and warmup_tasks.
template <typename Message>
auto& TasksInRole(Message& message, TaskRole role) {
  if (role == TaskRole::kActive) return message.active_tasks;
  return role == TaskRole::kStandby ? message.standby_tasks : message.warmup_tasks;
}

inline constexpr TaskRole kTaskRoles[] = {TaskRole::kActive, TaskRole::kStandby, TaskRole::kWarmup};

// Appends the tasks in a message's list to `tasks`, without sorting them. Returns false if they would exceed one of
// the limits above.
template <typename TaskIds>
bool AppendTasks(TaskRole role, const std::vector<TaskIds>& list, StreamsTasks& tasks) {
  for (const TaskIds& ids : list) {
    if (ids.subtopology_id.size() > kMaxSubtopologyIdBytes ||
        tasks.size() + ids.partitions.size() > kMaxStreamsInputPartitions) {
      return false;
    }
    for (const int32_t partition : ids.partitions)
      tasks.push_back({role, std::string(ids.subtopology_id.view()), partition});
  }
  return true;
}

inline void SortDistinct(StreamsTasks& tasks) {
  std::ranges::sort(tasks);
  tasks.erase(std::unique(tasks.begin(), tasks.end()), tasks.end());
}

}  // namespace dohle::coordinator
