// StreamsMembership is the kind of streams groups (KIP-1071). It adds the topology and the task assignor to the logic
// that all groups with member epochs share.
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include "broker/coordinator/membership/membership.h"
#include "broker/coordinator/streams/streams_group.h"

namespace dohle::coordinator {

class StreamsMembership final : public Membership<StreamsGroup> {
 public:
  // Both arguments must outlive this object. If `metadata` is null, no topic exists and all groups have the default
  // settings.
  StreamsMembership(ShardCore& core, const ConsumerMetadata* metadata);

  // Brings `group.runtime.configured` up to date. It usually takes constant time.
  void Configure(StreamsGroup& group) const;
  // Delays the next target of a group that has no members yet, so that the instances which start together share it.
  void StartInitialDelay(StreamsGroup& group) const;
  // Returns the detail of the status ASSIGNMENT_DELAYED, or an empty text if no setting delays the target.
  std::string_view AssignmentDelayReason(StreamsGroup& group) const;

 private:
  int32_t MaxSize() const override { return core_.config.group_streams_max_size; }
  size_t TargetSize(StreamsGroup& group) const override;
  std::optional<TargetChanges<Member>> ComputeTarget(StreamsGroup& group) const override;
  bool PrepareEpoch(Writer& writer) override;
  void RemoveMember(Writer& writer, const Member& member) override;
  int64_t WantedIntervalMs(StreamsGroup& group, const Member& member) const override;
  bool HasOwnedAllSince(StreamsGroup& group, const Member& member, const kafka::OffsetCommitRequest& request,
                        int32_t epoch) const override;

  StatusOr<Metadata> DecodeMetadata(std::string_view value) const override;
  StatusOr<Units> DecodeTarget(std::string_view value) const override;
  StatusOr<StreamsGroup::Assignment> DecodeCurrent(std::string_view value) const override;
  Status RestoreRecord(const GroupRecordKey& key, std::string_view value, StreamsGroup& group,
                       std::vector<Record>* repairs) const override;
};

// Makes the members of `group` receive the endpoints again.
void NoteEndpointChange(StreamsGroup& group);

}  // namespace dohle::coordinator
