// ConsumerGroupWriter changes a consumer group and collects the records that describe the changes, so that the
// state in memory and the log cannot disagree. Each method calls the setter of ConsumerGroup with the same name.
//
// The caller must call Append() before the writer is destroyed, and must not start another write of the shard
// between a change and that call. The class is not thread-safe.
#pragma once

#include <vector>

#include "broker/coordinator/consumer/consumer_group.h"
#include "broker/coordinator/state/shard_core.h"

namespace dohle::coordinator {

class ConsumerGroupWriter {
 public:
  // Both arguments must outlive the writer. `records` are written first.
  ConsumerGroupWriter(ShardCore& core, ConsumerGroup& group, std::vector<Record> records = {});
  ConsumerGroupWriter(const ConsumerGroupWriter&) = delete;
  ConsumerGroupWriter& operator=(const ConsumerGroupWriter&) = delete;
  ~ConsumerGroupWriter();

  ConsumerGroup& group() const { return group_; }

  const ConsumerMember& SetMetadata(std::string_view member_id, ConsumerMemberMetadata metadata);
  void SetCurrent(const ConsumerMember& member, CurrentAssignment current);
  void SetTarget(const ConsumerMember& member, AssignedPartitions target);
  // Also cancels the member's timers. `member` is invalid afterwards.
  void RemoveMember(const ConsumerMember& member);
  void SetEpoch(int32_t epoch, int64_t metadata_hash);
  void SetAssignmentEpoch(int32_t epoch, int64_t timestamp_ms);
  void SetResolvedRegex(std::string_view regex, std::optional<ResolvedRegex> resolved);

  // Returns the size of the records that are not appended yet.
  size_t record_bytes() const { return record_bytes_; }
  // Appends the collected records as one atomic write, if there are any. The writer may be used again.
  void Append();

 private:
  // Returns the group, prepared for a change that belongs to the shard's next write.
  ConsumerGroup& Change();
  void Add(Record record);

  ShardCore& core_;
  ConsumerGroup& group_;
  std::vector<Record> records_;
  size_t record_bytes_ = 0;
  bool changed_ = false;
};

}  // namespace dohle::coordinator
