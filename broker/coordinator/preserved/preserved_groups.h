// PreservedGroups represents a kind of group that Apache Kafka serves and Dohle does not. It keeps only
// the keys of the records, so that such a group can be listed and deleted. The groups and their offsets never
// expire, because the user may return to Apache Kafka. The class is not thread-safe.
#pragma once

#include "broker/coordinator/state/shard_core.h"

namespace dohle::coordinator {

class PreservedGroups final : public GroupKind {
 public:
  // `core` must outlive this object. `record_types` is passed to ShardCore::AddKind(). One of them is
  // `member_record_type`, of which each member has one record.
  PreservedGroups(ShardCore& core, GroupType type, std::initializer_list<int16_t> record_types,
                  int16_t member_record_type)
      : core_(core), type_(type), member_record_type_(member_record_type) {
    core.AddKind(type, this, record_types);
  }

  std::unique_ptr<Group> NewGroup(std::string id) const override;
  std::vector<Record> Restore(Group& any, const NewestRecords& records) override;
  // Accepts only the commits of tools, which name no epoch.
  ErrorCode AcceptCommit(Group&, const Call&, const kafka::OffsetCommitRequest& request, bool) override {
    return request.generation_id_or_member_epoch < 0 ? ErrorCode::kNone : ErrorCode::kUnknownMemberId;
  }

 private:
  const ShardCore& core_;
  const GroupType type_;
  const int16_t member_record_type_;
};

}  // namespace dohle::coordinator
