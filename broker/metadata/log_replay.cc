#include "broker/metadata/log_replay.h"

#include "lib/base/check.h"
#include "lib/kafka/messages/abort_transaction_record.h"
#include "lib/kafka/messages/begin_transaction_record.h"
#include "lib/kafka/messages/end_transaction_record.h"
#include "lib/kafka/record.h"

namespace dohle::metadata {
namespace {

// The record type follows the frame version. All known types are below 128, so the varint takes one byte.
int16_t TypeOf(std::string_view framed) {
  return framed.size() < 2 ? int16_t{-1} : static_cast<int16_t>(static_cast<uint8_t>(framed[1]));
}

}  // namespace

LogReplay LogReplay::ForFullImage() {
  LogReplay replay(std::make_shared<const MetadataImage>());
  replay.MarkFullImage();
  return replay;
}

Status LogReplay::Apply(const kafka::RecordBatchView& batch) {
  DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(batch));
  DOHLE_RETURN_IF_ERROR(kafka::CheckHeader(batch));
  DOHLE_ASSIGN_OR_RETURN(auto reader, kafka::RecordReader::Open(batch, kMaxBatchContentBytes));
  kafka::Record record;
  while (reader.Next(&record)) {
    if (!record.value.has_value()) {
      return DataLossError("the record at offset {} of the metadata log has no value", record.offset.value());
    }
    if (batch.is_control()) {
      StatusOr<SnapshotMark> mark =
          ApplyControlRecord(record.key.value_or(""), *record.value, &control_, &snapshot_timestamp_ms_);
      if (!mark.ok()) return mark.status();
      saw_header_ |= *mark == SnapshotMark::kHeader;
      saw_footer_ |= *mark == SnapshotMark::kFooter;
      delta_.SetKraftVersion(control_.kraft_version);
      continue;
    }
    if (const Status status = ApplyRecord(*record.value); !status.ok()) {
      return MakeStatus(
          status.code() == StatusCode::kUnimplemented ? StatusCode::kUnimplemented : StatusCode::kDataLoss,
          "offset {} of the metadata log: {}", record.offset.value(), Message(status));
    }
  }
  if (!reader.status().ok()) {
    return DataLossError("batch at offset {} of the metadata log: {}", batch.base_offset().value(),
                         Message(reader.status()));
  }
  provenance_ = {batch.last_offset(), batch.partition_leader_epoch(), batch.max_timestamp()};
  return OkStatus();
}

Status LogReplay::ApplyRecord(std::string_view framed) {
  switch (TypeOf(framed)) {
    case kafka::BeginTransactionRecord::kMetadataRecordType:
      if (in_transaction()) return DataLossError("a transaction begins while another one is open");
      before_transaction_ = delta_;
      break;
    case kafka::EndTransactionRecord::kMetadataRecordType:
      if (!in_transaction()) return DataLossError("the record ends a transaction, but none is open");
      before_transaction_.reset();
      break;
    case kafka::AbortTransactionRecord::kMetadataRecordType:
      if (!in_transaction()) return DataLossError("the record aborts a transaction, but none is open");
      delta_ = std::move(*before_transaction_);
      before_transaction_.reset();
      break;
    default:
      break;
  }
  return delta_.Replay(framed);
}

void LogReplay::set_control(ControlState control) {
  control_ = std::move(control);
  delta_.SetKraftVersion(control_.kraft_version);
}

MetadataUpdate LogReplay::Take() {
  DOHLE_CHECK(!in_transaction());
  return delta_.Take(provenance_);
}

}  // namespace dohle::metadata
