// ShareStates keeps the list of the partitions for which a share group has a state in a share coordinator (KIP-932).
// A change takes three steps, so that the list always includes every state that may exist:
//
// 1. A Plan method accepts a ShareStateJob, and writes that its topics are being initialised or deleted.
// 2. After that write is committed, the caller runs the job outside the lane.
// 3. The caller passes the job to Finish(), even if the write or the job has failed.
//
// The link imports the start offsets of a mirror only until the group lists one of its partitions as initialised,
// which precedes any assignment. A heartbeat initialises a mirror only after a fresh import.
//
// A group has one job at a time. The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O
// and is not thread-safe.
#pragma once

#include <optional>
#include <vector>

#include "broker/coordinator/share/share_membership.h"
#include "broker/coordinator/share/share_state_job.h"

namespace dohle::coordinator {

class ShareStates {
 public:
  // All arguments must outlive this object. `topics` identifies restores and mirrors, and may be null.
  ShareStates(ShardCore& core, ShareMembership& membership, const TopicLookup* topics)
      : core_(core), membership_(membership), topics_(topics) {}

  // Returns a job for the subscribed partitions that have no state, unless the group must wait. A partition that was
  // added to an initialised topic starts at the offset 0, so that the group skips none of its records. The caller
  // must raise the group epoch, and then call StartInitialization(). The method usually takes constant time. It leaves out
  // the mirrors without initialised partitions, except those in `released`.
  std::optional<ShareStateJob> PlanInitialization(const Call& call, ShareGroup& group,
                                                  const std::vector<std::string>& released = {});
  void StartInitialization(ShareGroup& group, ShareStateJob* job);
  // Returns the mirrors that were left out. The caller must pass them to the ImportGate, and those that the gate does
  // not hold to PlanRelease(). That method may fill in and accept `job`, and responds with a ShareJobResponse.
  std::vector<AwaitedMirror> TakeAwaitedMirrors(std::string_view group_id);
  void PlanRelease(const Call& call, const std::vector<std::string>& mirrors, ShareStateJob* job);

  // The list and the states are in different logs, so a power failure can remove a state that the list still has.
  // Returns a job with all listed partitions if the group exists and is due for a check. The caller must pass it to
  // KeepMissingStates(), and then to PlanRepair() if partitions remain.
  std::optional<ShareStateJob> TakeCheck(std::string_view group_id);
  // Accepts the job for those of its partitions that the group still lists. They start at the offset 0, because their
  // progress is unknown. It accepts nothing while the group has another job, and responds with a ShareJobResponse.
  void PlanRepair(const Call& call, ShareStateJob* job);

  // The next three methods respond with a ShareJobResponse. They report COORDINATOR_LOAD_IN_PROGRESS while the group
  // has another job.

  // `job` must hold the group ID and the distinct, existing topics with the partitions to replace. The group is
  // created if necessary. It must have no members, unless the call comes from a restore. A restore gets
  // UNKNOWN_TOPIC_ID for a topic that is not being restored, and the link gets it unless the topic is a mirror
  // without initialised partitions.
  void PlanAlteration(const Call& call, ShareStateJob* job);
  // `job` must hold the group ID and distinct topics without partitions. If `all_topics` is true, the method fills in
  // the topics itself. The group must have no members.
  void PlanDeletion(const Call& call, bool all_topics, ShareStateJob* job);
  // Records the topics that have succeeded. Reports COORDINATOR_NOT_AVAILABLE if the group has forgotten the job.
  void Finish(const Call& call, const ShareStateJob& job);

  // Removes the topics from the lists. The share coordinators delete their states without a request. Returns false if
  // the method has stopped after kMaxBytesPerTurn and must be called again.
  bool OnTopicsDeleted(const std::vector<TopicId>& deleted);

 private:
  bool IsBusy(const ShareGroup& group) const;
  bool IsRestoring(std::string_view topic) const;
  bool AcceptsImport(const ShareTopics& listed, std::string_view topic, const TopicId& id) const;
  // Returns the reason why an administrator cannot change the states of `group`, which may be null.
  std::optional<MemberError> CheckChange(const Call& call, std::string_view group_id,
                                         const Group* group) const;
  void Accept(ShareGroup& group, ShareStateJob* job);
  void Refuse(const Call& call, const MemberError& error);
  // Writes `topics` as the group's list, unless they equal it.
  static void Write(ShareGroupWriter& writer, ShareTopics topics);

  ShardCore& core_;
  ShareMembership& membership_;
  const TopicLookup* const topics_;
};

}  // namespace dohle::coordinator
