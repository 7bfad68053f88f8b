#include "broker/metadata/quorum/batch_checks.h"

#include <optional>

#include "broker/metadata/log_replay.h"
#include "lib/kafka/messages/metadata_record.h"
#include "lib/kafka/record.h"

namespace dohle::metadata {
namespace {

Status CheckControlRecords(const kafka::RecordBatchView& batch) {
  ControlState state;
  state.voters.voters.emplace_back();
  DOHLE_RETURN_IF_ERROR(ApplyControlBatch(batch, &state));
  if (state.voters.voters.empty()) return DataLossError("the set of voters is empty");
  return OkStatus();
}

Status CheckMetadataRecords(const kafka::RecordBatchView& batch) {
  DOHLE_ASSIGN_OR_RETURN(auto reader, kafka::RecordReader::Open(batch, kMaxBatchContentBytes));
  kafka::Record record;
  while (reader.Next(&record)) {
    const Status decoded = kafka::DecodeMetadataRecord(record.value.value_or("")).status();
    // A record of a newer release is not malformed. The replay reports it if it is ever committed.
    if (!decoded.ok() && !absl::IsUnimplemented(decoded)) return decoded;
  }
  return reader.status();
}

}  // namespace

Status CheckNextBatch(const kafka::RecordBatchView& batch, raft::OffsetAndEpoch log_end) {
  DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(batch));
  DOHLE_RETURN_IF_ERROR(kafka::CheckHeader(batch));
  if (batch.base_offset() == log_end.offset && batch.partition_leader_epoch() >= log_end.epoch) {
    return OkStatus();
  }
  return DataLossError("a batch with offset {} and epoch {} does not follow offset {} and epoch {}",
                       batch.base_offset().value(), batch.partition_leader_epoch().value(),
                       log_end.offset.value(), log_end.epoch.value());
}

StatusOr<std::string_view> CheckFetchedBatches(std::string_view records, raft::OffsetAndEpoch log_end,
                                               LeaderEpoch leader_epoch) {
  kafka::BatchCursor cursor(records);
  while (const std::optional<kafka::RecordBatchView> batch = cursor.Next()) {
    DOHLE_RETURN_IF_ERROR(CheckNextBatch(*batch, log_end));
    if (batch->partition_leader_epoch() > leader_epoch) {
      return DataLossError("a batch has epoch {}, but the leader's epoch is {}",
                           batch->partition_leader_epoch().value(), leader_epoch.value());
    }
    DOHLE_RETURN_IF_ERROR(batch->is_control() ? CheckControlRecords(*batch) : CheckMetadataRecords(*batch));
    log_end = {batch->next_offset(), batch->partition_leader_epoch()};
  }
  DOHLE_RETURN_IF_ERROR(cursor.status());
  records.remove_suffix(cursor.rest().size());
  if (records.empty()) return DataLossError("the response contains no complete batch");
  return records;
}

Status CheckChecksums(std::string_view records) {
  kafka::BatchCursor cursor(records);
  while (const std::optional<kafka::RecordBatchView> batch = cursor.Next()) {
    DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(*batch));
  }
  return cursor.status();
}

}  // namespace dohle::metadata
