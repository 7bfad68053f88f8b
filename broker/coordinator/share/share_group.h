// ShareGroup holds the state of a share group (KIP-932): its members, and the list of partitions for which a share
// coordinator stores the group's progress. It only keeps the books. The protocol is in share_membership.h and
// share_states.h. The class is not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/coordinator/membership/member_group.h"
#include "broker/coordinator/membership/partitions.h"
#include "broker/coordinator/state/offset_import.h"

namespace dohle::coordinator {

// The content of a ShareGroupMemberMetadataValue (record type 10).
struct ShareMemberMetadata {
  static constexpr int32_t rebalance_timeout_ms = -1;  // A member of a share group never revokes partitions.

  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  std::vector<std::string> topics;  // The subscribed names, distinct and in ascending order.

  friend bool operator==(const ShareMemberMetadata&, const ShareMemberMetadata&) = default;
};
using ShareMember = BasicMember<ShareMemberMetadata, AssignedPartition>;

// One topic of a ShareGroupStatePartitionMetadataValue (record type 15). The lists are distinct and in ascending order.
struct ShareTopic {
  std::string name;
  std::vector<int32_t> initializing;  // These partitions may have a state.
  std::vector<int32_t> initialized;   // These partitions have a state, so they can be assigned.
  bool deleting = false;              // Any partition may still have a state that must be deleted.

  friend bool operator==(const ShareTopic&, const ShareTopic&) = default;
};
using ShareTopics = std::map<TopicId, ShareTopic>;
inline constexpr int16_t kShareTopicsRecordType = 15;

// Estimates the memory of `topics`, including that of their states in the share coordinators.
size_t ShareTopicBytes(const ShareTopics& topics, std::string_view group_id);

class ShareGroup final : public MemberGroup<ShareMember> {
 public:
  static constexpr GroupType kType = GroupType::kShare;
  static constexpr MemberRecordTypes kRecordTypes{
      .epoch = 11, .target_epoch = 12, .member = 10, .target = 13, .current = 14};
  using UnitFilter = SubscribedPartitions<ShareGroup, ShareMember>;

  // Describes the work on the group's states that runs outside the lane. It is not written to the log.
  struct Activity {
    std::optional<Uuid> job;      // The ID of the ShareStateJob that is in progress.
    env::MonotonicTime job_due;   // After this time, that job counts as lost.
    env::MonotonicTime retry_at;  // A heartbeat starts no job before this time.
    // The first heartbeat from this time on checks that the listed states exist.
    env::MonotonicTime check_at;
    // If this is set, subscribed partitions have lacked their states since this time.
    std::optional<env::MonotonicTime> waiting_since;
    // If this equals the hash of the cached topics, all their partitions are initialised.
    std::optional<int64_t> initialized_hash;
    bool target_is_checked = false;  // True if the target was compared with the initialised partitions.
    std::vector<AwaitedMirror>
        awaited;  // The subscribed mirrors that need an import before their initialisation.
  };

  explicit ShareGroup(std::string id) : MemberGroup(kType, kRecordTypes, std::move(id)) {}

  GroupState state() const override { return member_count() == 0 ? GroupState::kEmpty : GroupState::kStable; }
  size_t member_bytes() const override { return sizeof(*this) + MemoryBytes(kBytesPerUnit); }
  MemberSummary SummarizeMembers(const SubscriptionParser::Filter& keep) const override;
  bool StoresOffsets() const override { return false; }
  // As in Apache Kafka, OffsetFetch succeeds and finds no offset.
  ErrorCode ValidateFetch(std::string_view, int32_t) const override { return ErrorCode::kNone; }
  bool AllowsExpiry() const override { return false; }
  // The states must be deleted before the group, because nothing else lists them.
  bool IsInUse(int64_t) const override { return member_count() > 0 || !state_topics_.empty(); }
  bool MayBecomeClassic() const override { return false; }
  std::vector<Record> Tombstones() const override;
  void Revert(WritePosition last_kept) override;

  Record EncodeEpoch() const override;
  Record EncodeMetadata(const ShareMember& member) const override;
  Record EncodeTarget(const ShareMember& member) const override;
  Record EncodeCurrent(const ShareMember& member) const override;
  Record EncodeStateTopics() const;
  size_t MemberBytes(std::string_view member_id, const ShareMemberMetadata& metadata) const override;
  bool IsExclusive(const AssignedPartition&) const override { return false; }

  static bool Subscribes(const ShareMember& member, std::string_view topic);
  const ShareTopics& state_topics() const { return state_topics_; }
  bool IsInitialized(const AssignedPartition& partition) const;
  void SetStateTopics(ShareTopics topics);

  Activity activity;

 private:
  ShareTopics state_topics_;
};

// These functions decode the value of a record. They return an error if it is malformed or has an unknown version.
// The lists in the results are sorted and distinct, whatever their order in the record is.
StatusOr<ShareMemberMetadata> DecodeShareMemberRecord(std::string_view value);
StatusOr<AssignedPartitions> DecodeShareTargetRecord(std::string_view value);
StatusOr<CurrentAssignment> DecodeShareAssignmentRecord(std::string_view value);
StatusOr<ShareTopics> DecodeShareTopicsRecord(std::string_view value);

// Adds `added` to the sorted and distinct `partitions`.
void AddPartitionIndexes(const std::vector<int32_t>& added, std::vector<int32_t>* partitions);

}  // namespace dohle::coordinator
