// ConsumerGroup holds the state of a group that uses the consumer protocol (KIP-848). It only keeps the books.
// The protocol is in consumer_membership.h and consumer_heartbeat.h.
// The class is not thread-safe.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/consumer_member.h"
#include "broker/coordinator/consumer/restless_members.h"
#include "broker/coordinator/membership/member_group.h"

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

// The state of the search for the topics of one regular expression. It is not written to the log.
struct RegexCheck {
  uint64_t version = 0;            // The version of the metadata that was last matched.
  env::MonotonicTime not_before;   // No resolution starts before this time.
  env::MonotonicTime refresh_due;  // A resolution starts after this time even if nothing has changed.
};

// The record types, which are the first two bytes of a key.
inline constexpr int16_t kGroupEpochRecordType = 3;
inline constexpr int16_t kPartitionMetadataRecordType = 4;  // Only Kafka 4.0 and older write this type.
inline constexpr int16_t kMemberRecordType = 5;
inline constexpr int16_t kTargetEpochRecordType = 6;
inline constexpr int16_t kTargetRecordType = 7;
inline constexpr int16_t kCurrentAssignmentRecordType = 8;
inline constexpr int16_t kRegexRecordType = 16;

// The subscribed topics of the group are those that members name or that a resolved expression matches.
class ConsumerGroup final : public MemberGroup<ConsumerMember> {
 public:
  static constexpr GroupType kType = GroupType::kConsumer;
  static constexpr MemberRecordTypes kRecordTypes{kGroupEpochRecordType, kTargetEpochRecordType,
                                                  kMemberRecordType, kTargetRecordType,
                                                  kCurrentAssignmentRecordType};
  using UnitFilter = SubscribedPartitions<ConsumerGroup, ConsumerMember>;

  explicit ConsumerGroup(std::string id) : MemberGroup(kType, kRecordTypes, std::move(id)) {}

  size_t member_bytes() const override { return sizeof(*this) + memory_bytes() + pending_members.bytes(); }
  bool WaitsForParents() const override { return true; }
  std::set<TimerId> Timers() const override;
  std::vector<Record> Tombstones() const override;
  void Revert(WritePosition last_kept) override;
  Record EncodeEpoch() const override;
  Record EncodeMetadata(const ConsumerMember& member) const override;
  Record EncodeTarget(const ConsumerMember& member) const override;
  Record EncodeCurrent(const ConsumerMember& member) const override;
  size_t MemberBytes(std::string_view member_id, const ConsumerMemberMetadata& metadata) const override {
    return ConsumerMemberBytes(id().size(), member_id.size(), metadata);
  }

  size_t classic_member_count() const { return classic_member_count_; }

  // These methods return the number of members for each expression, assignor and classic protocol.
  const Counts& regex_counts() const { return regex_counts_; }
  const Counts& assignor_counts() const { return assignor_counts_; }
  const Counts& classic_protocol_counts() const { return classic_protocol_counts_; }
  const std::map<std::string, ResolvedRegex, std::less<>>& resolved_regexes() const { return resolved_; }
  const ResolvedRegex* FindResolvedRegex(std::string_view regex) const;
  // Returns whether `member` names `topic` or has a resolved expression that matches it.
  bool Subscribes(const ConsumerMember& member, std::string_view topic) const;
  // Returns the configured assignor that most members ask for. A tie goes to the one that is configured first.
  Assignor PreferredAssignor(const GroupConfig& config) const;

  // Returns the estimated memory of the members, the subscriptions and the partitions.
  size_t memory_bytes() const { return MemoryBytes(kBytesPerUnit); }

  // Passing nullopt removes the entry.
  void SetResolvedRegex(std::string_view regex, std::optional<ResolvedRegex> resolved);

  PendingMembers pending_members{id()};  // Only classic members request an ID.
  StringMap<RegexCheck> regex_checks;
  RestlessMembers restless;

 private:
  void IndexMember(const ConsumerMember& member, bool add) override;

  std::map<std::string, ResolvedRegex, std::less<>> resolved_;

  // The setters derive the following members from the metadata of the members.
  Counts regex_counts_;
  Counts assignor_counts_;
  Counts classic_protocol_counts_;
  size_t classic_member_count_ = 0;
};

}  // namespace dohle::coordinator
