// EpochKind is the part of the protocol of consumer, share and streams groups that does not depend on the type of
// their members. A kind derives from Membership (membership.h). The errors and their messages match those of Kafka's
// GroupMetadataManager.
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/coordinator/membership/epoch_group.h"
#include "broker/coordinator/membership/member.h"
#include "broker/coordinator/state/shard_core.h"

namespace dohle::coordinator {

// Explains to the client why the memory for its member was refused with `error`.
MemberError MemberMemoryError(ErrorCode error);
// Returns GROUP_ID_NOT_FOUND for a request that needs a group of the type `wanted`. `found` is null or a group of
// another type.
MemberError NoSuchGroupError(GroupType wanted, std::string_view group_id, const Group* found);
// Returns the same error for a heartbeat with `member_epoch`.
MemberError NoSuchGroupError(GroupType wanted, std::string_view group_id, const Group* found,
                             int32_t member_epoch);
MemberError NoSuchMemberError(std::string_view group_id, std::string_view member_id);
// Works like Java's text.trim().isEmpty().
bool IsBlankText(std::string_view text);

// Returns a response, or an entry of one, that has only the fields error_code and error_message.
template <typename Message>
Message ErrorResponse(const MemberError& error) {
  Message response;
  response.error_code = Code(error.code);
  if (!error.message.empty()) response.error_message = Own(error.message);
  return response;
}

// Returns the entry of a describe response with the ID, the state and the epochs of `group`. The entry has an error
// instead if `group` is null or is not of the type `wanted`.
template <typename Described>
Described StartDescription(GroupType wanted, std::string_view group_id, const Group* group) {
  Described described;
  if (group_id.empty()) {
    described.error_code = Code(ErrorCode::kInvalidGroupId);
  } else if (group == nullptr || group->type() != wanted) {
    described = ErrorResponse<Described>(NoSuchGroupError(wanted, group_id, group));
  } else {
    described.group_state = ToString(group->state());
    described.group_epoch = static_cast<const EpochGroup*>(group)->epoch();
    described.assignment_epoch = static_cast<const EpochGroup*>(group)->assignment_epoch();
  }
  described.group_id = Own(group_id);
  return described;
}

class EpochKind : public GroupKind {
 public:
  // While this object exists, metadata_version() and Topics() keep their results, so that all steps of one request see
  // the same topics. `kind` must outlive it, and can have only one at a time.
  class MetadataPin {
   public:
    explicit MetadataPin(EpochKind& kind);
    MetadataPin(const MetadataPin&) = delete;
    ~MetadataPin();

   private:
    EpochKind& kind_;
  };

  uint64_t metadata_version() const {
    if (pinned_version_) return *pinned_version_;
    return metadata_ == nullptr ? 0 : metadata_->version();
  }
  // Returns the current topics. The result is never null.
  std::shared_ptr<const TopicSnapshot> Topics() const;
  const GroupSettings& SettingsOf(EpochGroup& group) const;
  // Brings the group's cached topics up to date, and returns their hash. It usually takes constant time.
  int64_t RefreshTopics(EpochGroup& group) const;

  // Creates a group of this kind and reserves `member_bytes` for it. A group with that ID must have no members. It is
  // replaced, and `records` receives its tombstones, which must start the next write.
  std::optional<MemberError> CreateGroup(const Call& call, std::string_view group_id, size_t member_bytes,
                                         std::vector<Record>* records);
  // Sends the successful response to a heartbeat when the state that it reports is committed. `has_assignment` makes
  // it wait for all writes of the shard.
  void RespondToHeartbeat(const Call& call, const EpochGroup& group, Response response, bool has_assignment);

 protected:
  // After a target was computed, the next one waits at most this long, unless the user has set an interval.
  static constexpr size_t kMaxTargetPauseMs = 1'000;

  // Both arguments must outlive this object. If `metadata` is null, no topic exists and all groups have the default
  // settings. `record_types` is passed to ShardCore::AddKind().
  EpochKind(ShardCore& core, const ConsumerMetadata* metadata, GroupType type,
            std::initializer_list<int16_t> record_types);

  // Returns whether the pause after the last computation of a target has ended.
  bool IsTargetDue(EpochGroup& group) const;
  // Starts that pause. `work` counts the members, units and topics that the computation has processed.
  void PauseAfterTarget(EpochGroup& group, size_t work) const;
  // Measures the time from a new group epoch until the group is stable or empty.
  void TrackRebalance(EpochGroup& group);

  ShardCore& core_;

 private:
  const ConsumerMetadata* const metadata_;
  const GroupType type_;
  std::optional<uint64_t> pinned_version_;
  // Most heartbeats look up no topic, so the first call of Topics() takes this snapshot.
  mutable std::shared_ptr<const TopicSnapshot> pinned_topics_;
};

}  // namespace dohle::coordinator
