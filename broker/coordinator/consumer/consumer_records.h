// Encodes and decodes the records of consumer groups (KIP-848) in __consumer_offsets, in the format of Apache Kafka
// 4.4.0. The functions are pure. If a field is too long to be encoded, they set Record::encoding_failed.
#pragma once

#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/consumer_group.h"
#include "lib/base/status.h"

namespace dohle::coordinator {

Record GroupEpochRecord(std::string_view group_id, int32_t epoch, int64_t metadata_hash);
Record MemberRecord(std::string_view group_id, const ConsumerMember& member);
Record TargetEpochRecord(std::string_view group_id, int32_t epoch, int64_t timestamp_ms);
Record TargetRecord(std::string_view group_id, std::string_view member_id, const AssignedPartitions& target);
Record CurrentAssignmentRecord(std::string_view group_id, const ConsumerMember& member);
Record RegexRecord(std::string_view group_id, std::string_view regex, const ResolvedRegex& resolved);
Record RegexTombstone(std::string_view group_id, std::string_view regex);

// Appends all records of `group`, which must have no resolved expressions.
void AppendGroupRecords(const ConsumerGroup& group, std::vector<Record>* records);

// These functions decode the value of a record. They return an error if it is malformed or has an unknown version.
// The lists in the results are sorted and distinct, whatever their order in the record is.
StatusOr<ConsumerMemberMetadata> DecodeMemberRecord(std::string_view value);
StatusOr<AssignedPartitions> DecodeTargetRecord(std::string_view value);
StatusOr<CurrentAssignment> DecodeCurrentAssignmentRecord(std::string_view value);
StatusOr<ResolvedRegex> DecodeRegexRecord(std::string_view value);

}  // namespace dohle::coordinator
