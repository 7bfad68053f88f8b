#include "broker/coordinator/consumer/consumer_group_writer.h"

#include <utility>

#include "broker/coordinator/consumer/consumer_records.h"

namespace dohle::coordinator {

ConsumerGroupWriter::ConsumerGroupWriter(ShardCore& core, ConsumerGroup& group, std::vector<Record> records)
    : core_(core), group_(group), records_(std::move(records)) {}

ConsumerGroupWriter::~ConsumerGroupWriter() { DOHLE_CHECK(records_.empty()); }

const ConsumerMember& ConsumerGroupWriter::SetMetadata(std::string_view member_id,
                                                       ConsumerMemberMetadata metadata) {
  const ConsumerMember& member = Change().SetMetadata(member_id, std::move(metadata));
  Add(MemberRecord(group_.id(), member));
  return member;
}

void ConsumerGroupWriter::SetCurrent(const ConsumerMember& member, CurrentAssignment current) {
  Change().SetCurrent(member.id, std::move(current));
  Add(CurrentAssignmentRecord(group_.id(), member));
}

void ConsumerGroupWriter::SetTarget(const ConsumerMember& member, AssignedPartitions target) {
  Change().SetTarget(member.id, std::move(target));
  Add(TargetRecord(group_.id(), member.id, member.target));
}

void ConsumerGroupWriter::RemoveMember(const ConsumerMember& member) {
  core_.timers.Cancel(member.session.session_timer);
  core_.timers.Cancel(member.session.rebalance_timer);
  std::vector<Record> tombstones;
  AppendMemberTombstones(group_.id(), member.id, &tombstones);
  for (Record& tombstone : tombstones) Add(std::move(tombstone));
  Change().RemoveMember(member.id);
}

void ConsumerGroupWriter::SetEpoch(int32_t epoch, int64_t metadata_hash) {
  Change().SetEpoch(epoch, metadata_hash);
  Add(GroupEpochRecord(group_.id(), epoch, metadata_hash));
}

void ConsumerGroupWriter::SetAssignmentEpoch(int32_t epoch, int64_t timestamp_ms) {
  Change().SetAssignmentEpoch(epoch, timestamp_ms);
  Add(TargetEpochRecord(group_.id(), epoch, timestamp_ms));
}

void ConsumerGroupWriter::SetResolvedRegex(std::string_view regex, std::optional<ResolvedRegex> resolved) {
  Add(resolved ? RegexRecord(group_.id(), regex, *resolved) : RegexTombstone(group_.id(), regex));
  Change().SetResolvedRegex(regex, std::move(resolved));
}

void ConsumerGroupWriter::Append() {
  if (records_.empty()) return;
  core_.AppendRecords(std::exchange(records_, {}));
  record_bytes_ = 0;
  changed_ = false;
}

ConsumerGroup& ConsumerGroupWriter::Change() {
  if (!std::exchange(changed_, true)) core_.BeginGroupWrite(group_);
  return group_;
}

void ConsumerGroupWriter::Add(Record record) {
  record_bytes_ += record.size();
  records_.push_back(std::move(record));
}

}  // namespace dohle::coordinator
