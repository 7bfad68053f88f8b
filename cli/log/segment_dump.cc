#include "cli/log/segment_dump.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "broker/storage/segment/batch_checks.h"
#include "cli/log/record_text.h"
#include "lib/kafka/record.h"

namespace dohle::cli {
namespace {

// These limit the decompressed size of a batch. Records that are only checked take time but no memory.
constexpr size_t kMaxPrintedBatchBytes = 64 << 20;
constexpr size_t kMaxCheckedBatchBytes = size_t{4} << 30;
constexpr int32_t kMaxPrintedHeaders = 100'000;

Cell PayloadCell(std::optional<std::string_view> bytes, bool base64) {
  if (!bytes) return {};
  if (!base64) return QuotedCell(*bytes);
  return QuotedCell(absl::Base64Escape(absl::string_view(bytes->data(), bytes->size())));
}

Cell HeadersCell(const kafka::EncodedHeaders& headers, bool base64) {
  Table table{{"key", "value"}};
  for (const kafka::RecordHeader& header : headers.Decode())
    table.rows.push_back({header.key, PayloadCell(header.value, base64)});
  Cell cell;
  cell.json = Render(table, /*json=*/true);
  cell.json.pop_back();  // Removes the newline.
  cell.text = cell.json;
  return cell;
}

DumpOutput::Fields BatchFields(const kafka::RecordBatchView& batch, uint64_t position) {
  return {{"position", position},
          {"bytes", batch.size()},
          {"base_offset", batch.base_offset().value()},
          {"last_offset", batch.last_offset().value()},
          {"records", batch.record_count()},
          {"leader_epoch", batch.partition_leader_epoch().value()},
          {"max_timestamp", Cell::Time(batch.max_timestamp())},
          {"compression", batch.codec() ? kafka::Name(*batch.codec()) : "unknown"},
          {"producer_id", Cell::IfKnown(batch.producer_id().value())},
          {"producer_epoch", Cell::IfKnown(batch.producer_epoch().value())},
          {"base_sequence", Cell::IfKnown(batch.base_sequence())},
          {"transactional", batch.is_transactional()},
          {"control", batch.is_control()}};
}

class SegmentDump {
 public:
  SegmentDump(const env::File& file, uint64_t size, const SegmentFacts& facts, DumpOutput& out)
      : file_(file),
        size_(size),
        facts_(facts),
        out_(out),
        content_(facts.content),
        next_offset_(facts.base_offset.value_or(Offset(0))),
        next_offset_is_exact_(facts.base_offset.has_value()) {
    // This class checks gaps and epochs itself, because such batches are still worth printing.
    rules_.gaps_allowed = true;
    rules_.end_offset = facts.next_segment.value_or(facts.base_offset ? *facts.base_offset + INT32_MAX + 1
                                                                      : Offset(INT64_MAX));
  }

  StatusOr<DumpOutput::Fields> Run() {
    while (position_ < size_) {
      DOHLE_RETURN_IF_ERROR(ReadIntactBatches());
      if (position_ < size_) DOHLE_RETURN_IF_ERROR(SkipDamage());
    }
    if (facts_.next_segment) CheckGapBefore(*facts_.next_segment);
    if (content_ == LogContent::kMetadataSnapshot && !after_footer_)
      out_.Damage(size_, "the snapshot does not end with a footer");
    return DumpOutput::Fields{
        {"batches", batches_}, {"records", records_}, {"absent_offsets", absent_offsets_}};
  }

 private:
  bool holds_metadata() const {
    return content_ == LogContent::kMetadata || content_ == LogContent::kMetadataSnapshot;
  }

  Status ReadIntactBatches() {
    storage::CheckedBatchReader reader(file_, position_, size_, next_offset_, rules_);
    while (out_.status().ok()) {
      DOHLE_ASSIGN_OR_RETURN(const std::string_view bytes, reader.Next());
      if (bytes.empty()) break;
      VisitBatch(kafka::RecordBatchView(bytes));
      position_ = reader.position();
      next_offset_ = reader.next_offset();
      next_offset_is_exact_ = true;
    }
    return out_.status();
  }

  Status SkipDamage() {
    // The search reads each candidate completely. Overlapping windows limit the memory that a false length costs.
    constexpr uint64_t kStepBytes = 16 << 20;
    std::optional<uint64_t> intact;
    for (uint64_t from = position_ + 1; !intact && from < size_; from += kStepBytes) {
      DOHLE_ASSIGN_OR_RETURN(
          intact, storage::FindIntactBatch(file_, from, std::min(size_, from + 2 * kStepBytes), next_offset_,
                                           rules_.end_offset - 1));
    }
    DOHLE_ASSIGN_OR_RETURN(const auto header, storage::ReadBatchHeader(file_, position_, size_));
    out_.Damage(position_,
                fmt::format("the batch for offset {} {}, and {}", next_offset_.value(),
                            header ? "has a wrong CRC or impossible offsets"
                                   : "is incomplete or has an invalid header",
                            intact ? fmt::format("the next intact batch is at position {}", *intact)
                                   : "no intact batch follows"));
    position_ = intact.value_or(size_);
    next_offset_is_exact_ = false;
    return OkStatus();
  }

  void CheckGapBefore(Offset offset) {
    if (!next_offset_is_exact_ || offset <= next_offset_) return;
    absent_offsets_ += offset - next_offset_;
    if (out_.options().contiguous || holds_metadata())
      out_.Damage(position_, storage::Describe({storage::Damage::Kind::kMissing, next_offset_, offset}));
  }

  void CheckEpoch(const kafka::RecordBatchView& batch) {
    const LeaderEpoch expected = facts_.epochs.EpochFor(batch.last_offset());
    const bool wrong = expected != kNoLeaderEpoch && expected != batch.partition_leader_epoch();
    // An outdated checkpoint contradicts many consecutive batches, which is one problem.
    if (wrong && !after_wrong_epoch_)
      out_.Damage(position_,
                  fmt::format("the batch has the leader epoch {}, but leader-epoch-checkpoint has {}",
                              batch.partition_leader_epoch().value(), expected.value()));
    after_wrong_epoch_ = wrong;
  }

  void VisitBatch(const kafka::RecordBatchView& batch) {
    ++batches_;
    CheckGapBefore(batch.base_offset());
    CheckEpoch(batch);
    if (!out_.options().summary) out_.Detail("batch", BatchFields(batch, position_));
    ReportProblem(VisitRecords(batch));
  }

  void ReportProblem(const Status& status) {
    if (absl::IsUnimplemented(status) || absl::IsResourceExhausted(status)) {
      out_.Unverified(
          fmt::format("cannot decode all of the batch at position {}: {}", position_, Message(status)));
    } else if (!status.ok()) {
      out_.Damage(position_, Message(status));
    }
  }

  // The broker's own batches have no producer and no compression, and their records have no keys.
  static bool LooksLikeMetadata(const kafka::RecordBatchView& batch) {
    if (batch.has_producer_id() || batch.codec() != kafka::Codec::kNone) return false;
    if (batch.is_control()) return true;
    StatusOr<kafka::RecordReader> reader = kafka::RecordReader::Open(batch, kMaxPrintedBatchBytes);
    for (kafka::Record record; reader.ok() && reader->Next(&record) && !record.key;) {
      if (MetadataRecordText(record.value.value_or(""), /*show_secrets=*/false).ok()) return true;
    }
    return false;
  }

  Status VisitRecords(const kafka::RecordBatchView& batch) {
    DOHLE_RETURN_IF_ERROR(kafka::CheckHeader(batch));
    if (content_ == LogContent::kUnknown && LooksLikeMetadata(batch)) content_ = LogContent::kMetadata;
    const bool decode = batch.is_control() || holds_metadata() || out_.options().records;
    DOHLE_ASSIGN_OR_RETURN(
        kafka::RecordReader reader,
        kafka::RecordReader::Open(batch, decode ? kMaxPrintedBatchBytes : kMaxCheckedBatchBytes));
    if (decode) {
      for (kafka::Record record; reader.Next(&record); ++records_)
        ReportProblem(VisitRecord(record, batch.is_control()));
    } else {
      for (kafka::RecordOutline outline; reader.Skim(&outline);) ++records_;
    }
    return reader.status();
  }

  Status VisitRecord(const kafka::Record& record, bool control) {
    const DumpOptions& options = out_.options();
    DumpOutput::Fields fields = {{"offset", record.offset.value()},
                                 {"timestamp", Cell::Time(record.timestamp_ms)}};
    after_footer_ = false;
    if (control) {
      DOHLE_ASSIGN_OR_RETURN(const auto type, kafka::ParseControlRecordKey(record.key.value_or("")));
      DOHLE_ASSIGN_OR_RETURN(const std::string text, ControlRecordText(type, record.value.value_or("")));
      after_footer_ = type == kafka::ControlRecordType::kSnapshotFooter;
      fields.emplace_back("control", Printable(text));
    } else if (holds_metadata()) {
      DOHLE_ASSIGN_OR_RETURN(const std::string text,
                             MetadataRecordText(record.value.value_or(""), options.show_secrets));
      fields.emplace_back("metadata", Printable(text));
    } else {
      if (record.headers.count > kMaxPrintedHeaders)
        return absl::ResourceExhaustedError("a record has too many headers to print");
      fields.emplace_back("key", PayloadCell(record.key, options.base64));
      fields.emplace_back("value", PayloadCell(record.value, options.base64));
      fields.emplace_back("headers", HeadersCell(record.headers, options.base64));
    }
    out_.Detail("record", std::move(fields));
    return OkStatus();
  }

  const env::File& file_;
  const uint64_t size_;
  const SegmentFacts& facts_;
  DumpOutput& out_;
  storage::BatchRules rules_;
  LogContent content_;
  uint64_t position_ = 0;
  Offset next_offset_;
  bool next_offset_is_exact_;  // After damage, `next_offset_` is only a lower bound.
  bool after_wrong_epoch_ = false;
  bool after_footer_ = false;
  int64_t batches_ = 0;
  int64_t records_ = 0;
  int64_t absent_offsets_ = 0;
};

}  // namespace

StatusOr<DumpOutput::Fields> DumpSegment(const env::File& file, const SegmentFacts& facts, DumpOutput& out) {
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file.Size());
  return SegmentDump(file, size, facts, out).Run();
}

}  // namespace dohle::cli
