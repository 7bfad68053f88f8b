// The assignor "sticky" of streams groups (KIP-1071). The function is pure, and its result has these properties:
//
// - Every task is active on exactly one member, and the numbers of active tasks differ by at most one.
// - A stateful task has the requested number of standbys, or one on every other process if there are fewer
//   processes. No process has a task twice, because its members share one state directory.
// - An active task stays with its member unless the balance requires a move. It then prefers a member that has it
//   as a standby, and then the member of a process that has its newest state on disk.
// - A standby moves only to a member that has at least two tasks fewer.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "broker/coordinator/streams/streams_task.h"

namespace dohle::coordinator {

struct SubtopologySpec {
  std::string_view id;
  int32_t task_count = 0;
  bool stateful = false;
};

struct TaskMemberSpec {
  std::string_view process_id;
  const StreamsTasks* previous = nullptr;  // The previous target. It may contain tasks that do not exist.
  std::span<const TaskOffset> offsets;     // The tasks whose state the member's process has on disk.
};

// Returns the target of each member. `subtopologies` must be in ascending order of their IDs. Ties are broken by
// the order of `members`. The time is O(t log m) for m members and t tasks, standbys and offsets.
std::vector<StreamsTasks> AssignTasks(std::span<const SubtopologySpec> subtopologies,
                                      std::span<const TaskMemberSpec> members, int32_t standby_replicas);

}  // namespace dohle::coordinator
