// EpochGroup is the part of a consumer, share or streams group that does not depend on the type of its members: the
// epochs and the subscribed topics. A kind derives from MemberGroup (member_group.h), which adds the members.
//
// The class is part of a shard's state machine and is not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/coordinator/membership/member_records.h"
#include "broker/coordinator/state/consumer_metadata.h"
#include "broker/coordinator/state/group.h"

namespace dohle::coordinator {

// Holds the state that a group derives from the cluster metadata and the clock. It is not written to the log.
struct GroupCache {
  std::optional<uint64_t> settings_version;  // The version of the metadata that `settings` comes from.
  GroupSettings settings;
  // The version of the metadata that `topics` was compared with. The group clears it when its set of
  // subscribed topics changes.
  std::optional<uint64_t> topics_version;
  std::map<std::string, TopicLookup::Topic, std::less<>> topics;  // The subscribed topics that exist.
  absl::flat_hash_map<Uuid, std::string_view> topic_names;        // Refers to the keys of `topics`.
  std::optional<int64_t> topics_hash;                             // The metadata hash of `topics`.
  env::MonotonicTime next_target_at;  // The earliest time at which the next target may be computed.
  std::optional<env::MonotonicTime> rebalancing_since;
};

class EpochGroup : public Group {
 public:
  using Counts = std::map<std::string, size_t, std::less<>>;

  EpochGroup(GroupType type, const MemberRecordTypes& record_types, std::string id)
      : Group(type, std::move(id)), record_types_(record_types) {}

  bool IsSubscribedTo(std::string_view topic) const override { return topic_counts_.contains(topic); }
  std::vector<std::string_view> Subscriptions(const SubscriptionParser::Filter& keep) const override;
  void Revert(WritePosition last_kept) override;

  const MemberRecordTypes& record_types() const { return record_types_; }
  int32_t epoch() const { return epoch_; }
  int64_t metadata_hash() const { return metadata_hash_; }
  int32_t assignment_epoch() const { return assignment_epoch_; }
  // Returns the wall-clock time at which the target was computed, or 0 if it is unknown (KIP-1263).
  int64_t assignment_timestamp_ms() const { return assignment_timestamp_ms_; }
  // The keys are the topics whose metadata hash the group epoch follows.
  const Counts& subscribed_topics() const { return topic_counts_; }
  // Returns the memory that the group needs for those of `topics` that it does not subscribe to yet.
  size_t NewTopicBytes(const std::vector<std::string>& topics) const;

  void SetEpoch(int32_t epoch, int64_t metadata_hash);
  void SetAssignmentEpoch(int32_t epoch, int64_t timestamp_ms);

  // These methods return the records for the present epochs.
  virtual Record EncodeEpoch() const = 0;
  Record EncodeTargetEpoch() const {
    return TargetEpochRecord(record_types_, id(), {assignment_epoch_, assignment_timestamp_ms_});
  }

  GroupCache cache;

 protected:
  // These functions count upwards if `add` is true, and otherwise downwards. AdjustCount() returns true if `key` has
  // appeared in `counts` or disappeared from it.
  static void AdjustCounter(size_t& counter, size_t amount, bool add);
  static bool AdjustCount(Counts& counts, const std::string& key, bool add);
  // Adds or removes one reference to each of `topics`. Add the new topics before the old ones are removed.
  void CountTopics(const std::vector<std::string>& topics, bool add);
  // Adds to the memory that member_bytes() reports, or subtracts from it.
  void CountBytes(size_t bytes, bool add) { AdjustCounter(bytes_, bytes, add); }
  size_t counted_bytes() const { return bytes_; }

 private:
  const MemberRecordTypes record_types_;
  int32_t epoch_ = 1;
  int64_t metadata_hash_ = 0;
  int32_t assignment_epoch_ = 1;
  int64_t assignment_timestamp_ms_ = 0;
  Counts topic_counts_;
  size_t bytes_ = 0;
};

}  // namespace dohle::coordinator
