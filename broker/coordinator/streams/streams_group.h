// StreamsGroup holds the state of a group of Kafka Streams instances (KIP-1071). It only keeps the books. The
// protocol is in streams_membership.h and streams_heartbeat.h. The class is not thread-safe.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "broker/coordinator/membership/member_group.h"
#include "broker/coordinator/streams/configured_topology.h"
#include "broker/coordinator/streams/streams_task.h"

namespace dohle::coordinator {

// The address at which an instance serves interactive queries.
struct UserEndpoint {
  std::string host;
  uint16_t port = 0;

  friend bool operator==(const UserEndpoint&, const UserEndpoint&) = default;
};

// The content of a StreamsGroupMemberMetadataValue (record type 19).
struct StreamsMemberMetadata {
  std::optional<std::string> instance_id;
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  int32_t rebalance_timeout_ms = -1;
  int32_t topology_epoch = -1;
  std::string process_id;  // Each thread of an instance is a member, and they all have this ID in common.
  std::optional<UserEndpoint> endpoint;
  std::map<std::string, std::string> client_tags;

  friend bool operator==(const StreamsMemberMetadata&, const StreamsMemberMetadata&) = default;
};

struct StreamsMember : BasicMember<StreamsMemberMetadata, StreamsTask> {
  // These flags are false until this coordinator has sent the member its tasks and the endpoints. The last response
  // of the previous coordinator may have been lost.
  mutable bool knows_tasks = false;
  mutable bool knows_endpoints = false;
};

// The fields of a StreamsGroupMetadataValue (record type 17) that other kinds of group lack.
struct StreamsEpochInputs {
  int32_t validated_topology_epoch = -1;  // It is -1 while a topic is missing or has the wrong size.
  int32_t standby_replicas = -1;  // It is -1 if the record lacks the setting, or has one that is unknown.
  std::string rack_aware_tags;    // The names are separated by commas.
  // These epochs describe the content of Apache Kafka's plugin (KIP-1331). Dohle only preserves them.
  int32_t stored_description_epoch = -1;
  int32_t failed_description_epoch = -1;

  friend bool operator==(const StreamsEpochInputs&, const StreamsEpochInputs&) = default;
};

// The progress of the local state that a member has reported last. It is not written to the log.
struct ReportedOffsets {
  TaskOffsets current;
  TaskOffsets end;
};

// The state of a group that is not written to the log. A failed write does not restore it.
struct StreamsRuntime {
  // The result of ConfigureTopology() for the topics with `configured_hash`. It is null before the first heartbeat,
  // and again after SetTopology().
  StatusOr<std::shared_ptr<const ConfiguredTopology>> configured = nullptr;
  std::optional<int64_t> configured_hash;
  env::MonotonicTime configured_at;  // The time at which `configured` was computed.
  env::MonotonicTime initial_delay_ends;
  std::optional<std::string> shutdown_requester;  // The member that has asked all members to stop.
  int32_t endpoint_epoch = 0;  // It changes with the tasks of the members that have an endpoint.
};

class StreamsGroup final : public MemberGroup<StreamsMember> {
 public:
  static constexpr GroupType kType = GroupType::kStreams;
  static constexpr MemberRecordTypes kRecordTypes{
      .epoch = 17, .target_epoch = 20, .member = 19, .target = 21, .current = 22};
  static constexpr int16_t kTopologyRecordType = 23;
  static constexpr size_t kBytesPerUnit = 384;  // An estimate of the memory of one task.

  explicit StreamsGroup(std::string id) : MemberGroup(kType, kRecordTypes, std::move(id)) {}

  // Also returns kNotReady.
  GroupState state() const override;
  size_t member_bytes() const override { return sizeof(*this) + MemoryBytes(kBytesPerUnit) + offset_bytes_; }
  // A group with members subscribes to the topics that its subtopologies read. subscribed_topics() differs from
  // that: it also has the changelog topics, and it stays the same when the group becomes empty.
  bool IsSubscribedTo(std::string_view topic) const override;
  std::vector<std::string_view> Subscriptions(const SubscriptionParser::Filter& keep) const override;
  MemberSummary SummarizeMembers(const SubscriptionParser::Filter& keep) const override;
  std::vector<Record> Tombstones() const override;
  void Revert(WritePosition last_kept) override;

  Record EncodeEpoch() const override;
  Record EncodeMetadata(const Member& member) const override;
  Record EncodeTarget(const Member& member) const override;
  Record EncodeCurrent(const Member& member) const override;
  size_t MemberBytes(std::string_view member_id, const Metadata& metadata) const override;
  bool IsExclusive(const StreamsTask& task) const override { return task.role == TaskRole::kActive; }
  // An active task waits for its previous owner. Any task also waits for another member of the same process that
  // has it in any role, because that member has locked the task's state directory.
  const Member* BlockerOf(const Member& member, const StreamsTask& task) const override;

  // The topology is null only before the first join, or if its record was unreadable.
  const std::shared_ptr<const Topology>& topology() const { return topology_; }
  const StreamsEpochInputs& epoch_inputs() const { return epoch_inputs_; }
  size_t endpoint_count() const { return endpoint_count_; }
  // Returns the last configuration of the topology, or null if there is none or if it has failed.
  const ConfiguredTopology* configured() const {
    return runtime.configured.ok() ? runtime.configured->get() : nullptr;
  }
  // Returns the memory that SetTopology() would add to a group that has no topology.
  size_t NewTopologyBytes(const Topology& topology) const;

  void SetTopology(std::shared_ptr<const Topology> topology);
  void SetEpochInputs(const StreamsEpochInputs& inputs);

  // Returns empty lists if the member has reported nothing to this coordinator.
  const ReportedOffsets& OffsetsOf(std::string_view member_id) const;
  // Replaces the member's report. It needs no write. Pass empty lists before the member is removed.
  void SetOffsets(std::string_view member_id, ReportedOffsets offsets);
  // These methods return the memory of one report and of all reports.
  static size_t OffsetBytes(std::string_view member_id, const ReportedOffsets& offsets);
  size_t offset_bytes() const { return offset_bytes_; }

  StreamsRuntime runtime;

 private:
  void IndexMember(const Member& member, bool add) override;

  std::shared_ptr<const Topology> topology_;
  StreamsEpochInputs epoch_inputs_;

  // The members that have a standby or a warm-up of each active task.
  absl::flat_hash_map<StreamsTask, absl::InlinedVector<const Member*, 2>> copies_;
  size_t endpoint_count_ = 0;
  std::map<std::string, ReportedOffsets, std::less<>> offsets_;
  size_t offset_bytes_ = 0;
};

}  // namespace dohle::coordinator
