// ConsumerGroup holds the state of a group that uses the consumer protocol (KIP-848). It only keeps the books.
// The protocol is in consumer_membership.h and consumer_heartbeat.h.
//
// Each setter corresponds to one record type. The replay calls the setters directly, and requests call them
// through a ConsumerGroupWriter. A setter remembers the value that it replaces, so that a failed write can be
// reverted without a copy of the group. The class is not thread-safe.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/coordinator/consumer/consumer_member.h"
#include "broker/coordinator/state/consumer_metadata.h"

namespace dohle::coordinator {

// The content of a ConsumerGroupRegularExpressionValue (record type 16).
struct ResolvedRegex {
  std::vector<std::string> topics;  // Distinct and in ascending order.
  int64_t metadata_offset = 0;
  int64_t timestamp_ms = 0;

  friend bool operator==(const ResolvedRegex&, const ResolvedRegex&) = default;
};

// Estimates the memory of a resolved expression.
size_t ResolvedRegexBytes(std::string_view regex, const ResolvedRegex& resolved);

// Holds the state that a group derives from the cluster metadata and the clock. It is not written to the log.
struct ConsumerGroupCache {
  struct RegexCheck {
    uint64_t version = 0;            // The version of the metadata that was last matched.
    env::MonotonicTime not_before;   // No resolution starts before this time.
    env::MonotonicTime refresh_due;  // A resolution starts after this time even if nothing has changed.
  };

  std::optional<uint64_t> settings_version;  // The version of the metadata that `settings` comes from.
  ConsumerGroupSettings settings;
  // The version of the metadata that `topics` was compared with. The group clears it when its set of
  // subscribed topics changes.
  std::optional<uint64_t> topics_version;
  std::map<std::string, TopicLookup::Topic, std::less<>> topics;  // The subscribed topics that exist.
  absl::flat_hash_map<Uuid, std::string_view> topic_names;        // Refers to the keys of `topics`.
  std::optional<int64_t> topics_hash;                             // The metadata hash of `topics`.
  StringMap<RegexCheck> regex_checks;
  env::MonotonicTime next_target_at;  // The earliest time at which the next target may be computed.
  std::optional<env::MonotonicTime> rebalancing_since;
};

class ConsumerGroup final : public Group {
 public:
  static constexpr GroupType kType = GroupType::kConsumer;
  using Counts = std::map<std::string, size_t, std::less<>>;

  // The memory for one partition in a target, in an assignment and in the index of owners.
  static constexpr size_t kBytesPerPartition = 128;

  explicit ConsumerGroup(std::string id) : Group(kType, std::move(id)) {}

  // Returns kEmpty, kAssigning, kReconciling or kStable, in constant time.
  GroupState state() const override;
  size_t member_count() const override { return members_.size(); }
  size_t member_bytes() const override { return sizeof(*this) + memory_bytes() + pending_members.bytes(); }
  bool IsSubscribedTo(std::string_view topic) const override { return topic_counts_.contains(topic); }
  // A request that names a member needs that member's current epoch.
  ErrorCode ValidateFetch(std::string_view member_id, int32_t member_epoch) const override;
  MemberSummary SummarizeMembers(const SubscriptionParser::Filter& keep) const override;
  std::vector<std::string_view> Subscriptions(const SubscriptionParser::Filter& keep) const override;
  std::set<TimerId> Timers() const override;
  std::vector<Record> Tombstones() const override;
  // A member that is restored has no timers.
  void Revert(WritePosition last_kept) override;

  int32_t epoch() const { return epoch_; }
  int64_t metadata_hash() const { return metadata_hash_; }
  int32_t assignment_epoch() const { return assignment_epoch_; }
  // Returns the wall-clock time at which the target was computed, or 0 if it is unknown (KIP-1263).
  int64_t assignment_timestamp_ms() const { return assignment_timestamp_ms_; }

  size_t classic_member_count() const { return classic_member_count_; }
  // Returns the number of members that are revoking partitions or waiting for partitions.
  size_t unstable_member_count() const { return unstable_member_count_; }
  // These methods return null if there is no such member. A member's address is stable until it is removed.
  const ConsumerMember* FindMember(std::string_view member_id) const;
  const ConsumerMember* FindStaticMember(std::string_view instance_id) const;
  // Returns the member that has `partition` assigned or is still revoking it.
  const ConsumerMember* OwnerOf(const AssignedPartition& partition) const;
  // Returns all members in the order of their IDs. It takes O(n log n) time.
  std::vector<const ConsumerMember*> SortedMembers() const;
  // Returns them in an order that differs from process to process, so no result may depend on it.
  std::vector<const ConsumerMember*> UnorderedMembers() const;

  // The keys are all topics that members name or that a resolved expression matches.
  const Counts& subscribed_topics() const { return topic_counts_; }
  // These methods return the number of members for each expression, assignor and classic protocol.
  const Counts& regex_counts() const { return regex_counts_; }
  const Counts& assignor_counts() const { return assignor_counts_; }
  const Counts& classic_protocol_counts() const { return classic_protocol_counts_; }
  const std::map<std::string, ResolvedRegex, std::less<>>& resolved_regexes() const { return resolved_; }
  const ResolvedRegex* FindResolvedRegex(std::string_view regex) const;
  // Returns whether `member` names `topic` or has a resolved expression that matches it.
  bool Subscribes(const ConsumerMember& member, std::string_view topic) const;

  // Returns the estimated memory of the members, the subscriptions and the partitions.
  size_t memory_bytes() const { return bytes_ + partition_count() * kBytesPerPartition; }
  // Returns the number of partitions that memory_bytes() includes.
  size_t partition_count() const { return std::max(target_partition_count_, owners_.size()); }
  // Returns the memory that the group needs for those of `topics` that it does not subscribe to yet.
  size_t NewTopicBytes(const std::vector<std::string>& topics) const;

  // The three setters for a member create the member if it does not exist. If two members claim the same
  // partition or instance ID, the last claim wins.
  const ConsumerMember& SetMetadata(std::string_view member_id, ConsumerMemberMetadata metadata);
  const ConsumerMember& SetCurrent(std::string_view member_id, CurrentAssignment current);
  const ConsumerMember& SetTarget(std::string_view member_id, AssignedPartitions target);
  // Does nothing if there is no such member. The caller must cancel the member's timers.
  void RemoveMember(std::string_view member_id);
  void SetEpoch(int32_t epoch, int64_t metadata_hash);
  void SetAssignmentEpoch(int32_t epoch, int64_t timestamp_ms);
  // Passing nullopt removes the entry.
  void SetResolvedRegex(std::string_view regex, std::optional<ResolvedRegex> resolved);

  PendingMembers pending_members{id()};  // Only classic members request an ID.

  ConsumerGroupCache cache;

 private:
  ConsumerMember& FindOrAddMember(std::string_view member_id);
  // These methods add a member to the indexes and counters if `add` is true, and otherwise remove it.
  void IndexMetadata(const ConsumerMember& member, const ConsumerMemberMetadata& metadata, bool add);
  void IndexCurrent(const ConsumerMember& member, bool add);
  void CountTopics(const std::vector<std::string>& topics, bool add);

  int32_t epoch_ = 1;
  int64_t metadata_hash_ = 0;
  int32_t assignment_epoch_ = 1;
  int64_t assignment_timestamp_ms_ = 0;
  StringMap<std::unique_ptr<ConsumerMember>> members_;
  std::map<std::string, ResolvedRegex, std::less<>> resolved_;

  // The setters derive the following members from those above.
  StringMap<const ConsumerMember*> static_members_;
  absl::flat_hash_map<AssignedPartition, const ConsumerMember*> owners_;
  absl::flat_hash_map<int32_t, size_t> stable_members_by_epoch_;
  Counts topic_counts_;
  Counts regex_counts_;
  Counts assignor_counts_;
  Counts classic_protocol_counts_;
  size_t classic_member_count_ = 0;
  size_t unstable_member_count_ = 0;
  size_t target_partition_count_ = 0;
  size_t bytes_ = 0;
};

}  // namespace dohle::coordinator
