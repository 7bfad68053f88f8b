#include "broker/metadata/control_records.h"

#include "broker/metadata/registration_fields.h"
#include "lib/base/check.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/control_record.h"
#include "lib/kafka/messages/kraft_version_record.h"
#include "lib/kafka/messages/leader_change_message.h"
#include "lib/kafka/messages/snapshot_footer_record.h"
#include "lib/kafka/messages/snapshot_header_record.h"
#include "lib/kafka/messages/voters_record.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/record.h"

namespace dohle::metadata {
namespace {

using kafka::ControlRecordType;

constexpr size_t kMaxControlBatchBytes = size_t{1} << 20;

template <typename Message>
void Append(ControlRecordType type, Message message, int64_t now_ms, kafka::RecordBatchBuilder* batch) {
  message.version = 0;
  const std::string key = kafka::ControlRecordKey(type);
  const std::string value = kafka::EncodeToBytes(message, 0);
  batch->Append(now_ms, key, value);
}

template <typename Record>
Status Read(std::string_view value, Record* record) {
  kafka::Reader reader(value);
  if (const Status status = kafka::Decode(reader, 0, record); !status.ok()) {
    return DataLossError("malformed {} in the metadata log: {}", Record::kName, Message(status));
  }
  return OkStatus();
}

}  // namespace

void AppendLeaderChangeRecord(const raft::AppendLeaderChange& change, NodeId leader, int64_t now_ms,
                              kafka::RecordBatchBuilder* batch) {
  kafka::LeaderChangeMessage message;
  message.leader_id = leader.value();
  for (const NodeId id : change.voters) message.voters.emplace_back().voter_id = id.value();
  for (const NodeId id : change.granting_voters) message.granting_voters.emplace_back().voter_id = id.value();
  Append(ControlRecordType::kLeaderChange, message, now_ms, batch);
}

void AppendKraftVersionRecord(int16_t level, int64_t now_ms, kafka::RecordBatchBuilder* batch) {
  const kafka::KRaftVersionRecord message{.kraft_version = level};
  Append(ControlRecordType::kKraftVersion, message, now_ms, batch);
}

void AppendVotersRecord(const raft::VoterSet& voters, int64_t now_ms, kafka::RecordBatchBuilder* batch) {
  kafka::VotersRecord message;
  for (const raft::Voter& voter : voters.voters) {
    auto& out = message.voters.emplace_back();
    out.voter_id = voter.key.id.value();
    out.voter_directory_id = voter.key.directory_id;
    AddEndpoints(voter.endpoints, &out.endpoints);
    out.kraft_version_feature.min_supported_version = voter.min_kraft_version;
    out.kraft_version_feature.max_supported_version = voter.max_kraft_version;
  }
  Append(ControlRecordType::kKraftVoters, message, now_ms, batch);
}

void AppendSnapshotHeader(int64_t last_contained_log_timestamp_ms, int64_t now_ms,
                          kafka::RecordBatchBuilder* batch) {
  const kafka::SnapshotHeaderRecord message{.last_contained_log_timestamp = last_contained_log_timestamp_ms};
  Append(ControlRecordType::kSnapshotHeader, message, now_ms, batch);
}

void AppendSnapshotFooter(int64_t now_ms, kafka::RecordBatchBuilder* batch) {
  Append(ControlRecordType::kSnapshotFooter, kafka::SnapshotFooterRecord(), now_ms, batch);
}

StatusOr<SnapshotMark> ApplyControlRecord(std::string_view key, std::string_view value, ControlState* state,
                                          int64_t* last_contained_log_timestamp_ms) {
  const StatusOr<ControlRecordType> type = kafka::ParseControlRecordKey(key);
  if (type.status().code() == StatusCode::kUnimplemented) return SnapshotMark::kNone;
  if (!type.ok()) return DataLossError("malformed control record: {}", Message(type.status()));
  switch (*type) {
    case ControlRecordType::kSnapshotHeader: {
      kafka::SnapshotHeaderRecord header;
      DOHLE_RETURN_IF_ERROR(Read(value, &header));
      if (last_contained_log_timestamp_ms != nullptr) {
        *last_contained_log_timestamp_ms = header.last_contained_log_timestamp;
      }
      return SnapshotMark::kHeader;
    }
    case ControlRecordType::kSnapshotFooter:
      return SnapshotMark::kFooter;
    case ControlRecordType::kKraftVersion: {
      kafka::KRaftVersionRecord version;
      DOHLE_RETURN_IF_ERROR(Read(value, &version));
      state->kraft_version = version.kraft_version;
      return SnapshotMark::kNone;
    }
    case ControlRecordType::kKraftVoters: {
      kafka::VotersRecord record;
      DOHLE_RETURN_IF_ERROR(Read(value, &record));
      state->voters.voters.clear();
      for (const auto& in : record.voters) {
        raft::Voter& voter = state->voters.voters.emplace_back();
        voter.key = {NodeId(in.voter_id), in.voter_directory_id};
        voter.endpoints = ToVoterEndpoints(in.endpoints);
        voter.min_kraft_version = in.kraft_version_feature.min_supported_version;
        voter.max_kraft_version = in.kraft_version_feature.max_supported_version;
      }
      state->voters.Sort();
      return SnapshotMark::kNone;
    }
    default:
      return SnapshotMark::kNone;
  }
}

Status ApplyControlBatch(const kafka::RecordBatchView& batch, ControlState* state) {
  DOHLE_CHECK(batch.is_control());
  DOHLE_ASSIGN_OR_RETURN(auto reader, kafka::RecordReader::Open(batch, kMaxControlBatchBytes));
  kafka::Record record;
  while (reader.Next(&record)) {
    DOHLE_RETURN_IF_ERROR(
        ApplyControlRecord(record.key.value_or(""), record.value.value_or(""), state).status());
  }
  return reader.status();
}

}  // namespace dohle::metadata
