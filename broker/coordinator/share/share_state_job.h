// A ShareStateJob creates, replaces or deletes the states of some partitions of one share group (KIP-932). The group's
// shard plans the job (share_states.h), RunShareStateJob() performs it outside the lane, and the shard then records
// the result.
//
// An initialisation that a heartbeat has planned never resets progress, even if it is delayed or repeated:
// - Each job has a higher state epoch than all earlier ones, because the write that plans it raises the group epoch.
//   The share coordinator therefore refuses an earlier job's request once a later job has succeeded.
// - The job reads each state first, and leaves it alone if it has progress or belongs to a later job.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/coordinator/membership/member.h"
#include "broker/share/persister/share_persister.h"

namespace dohle::coordinator {

// Each key holds a copy of the group ID, so a call of the persister gets at most this many keys.
inline constexpr size_t kMaxKeysPerPersisterCall = 500;

struct ShareStateJob {
  enum class Action : uint8_t {
    kInitialize,  // Creates the state unless it exists.
    // Works like kInitialize, but the group does not list the partition as initialised yet. This keeps a later
    // heartbeat from mistaking the partition for one that was added to its topic.
    kReserve,
    kReplace,  // Replaces the state with one that has the given start offset.
    // Works like kReplace, but the group does not list the partition as initialised. No member can therefore consume
    // it, and the link may replace the state again.
    kImport,
    kDelete,
  };
  struct Partition {
    int32_t index = 0;
    Action action = Action::kInitialize;
    Offset start_offset = kNoOffset;
  };
  struct Topic {
    TopicId id;
    std::string name;
    std::vector<Partition> partitions;  // They are distinct.
    MemberError error;                  // A topic fails as a whole. The job skips a topic that has failed.
  };

  std::string group_id;
  Uuid id;  // It is zero until the shard has accepted the job.
  int32_t state_epoch = 0;
  bool deletes = false;  // True if all actions are kDelete. Otherwise none is.
  std::vector<Topic> topics;
};

// Performs the job, and sets the errors of its topics. If `persister` is null, all topics fail with
// COORDINATOR_NOT_AVAILABLE. Both arguments must outlive the task, which must not run inside a lane.
env::Task<void> RunShareStateJob(share::SharePersister* persister, ShareStateJob* job);

// Removes all partitions from `job` except those whose share coordinator confirms that they have no state. It also
// removes the topics that are left without partitions. The rules of RunShareStateJob() for the arguments apply.
env::Task<void> KeepMissingStates(share::SharePersister& persister, ShareStateJob* job);

}  // namespace dohle::coordinator
