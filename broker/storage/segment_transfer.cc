#include "broker/storage/segment_transfer.h"

#include <algorithm>

#include "broker/storage/producers/producer_snapshot_format.h"
#include "broker/storage/tiered/archived_range.h"
#include "broker/storage/tiered/remote_prefix.h"

namespace dohle::storage {
namespace {

// A start removes these files as it removes those of an unfinished repair.
constexpr std::string_view kImportSuffix = ".recall.repair.cleaned";
static_assert(kImportSuffix.ends_with(kRepairSuffix));

// Returns the part of the producer state at `offset` that a start needs to rebuild the transaction indexes.
StatusOr<std::string> SnapshotOfAborted(std::span<const AbortedTransactionEntry> aborted, Offset offset) {
  ProducerStates states;
  for (const AbortedTransactionEntry& entry : aborted) {
    if (entry.first_offset < offset && entry.last_offset >= offset)
      states.Insert(entry.producer_id,
                    {.epoch = ProducerEpoch(0), .current_transaction_first_offset = entry.first_offset});
  }
  return EncodeProducerSnapshot(states);
}

}  // namespace

StatusOr<SegmentExport> ExportSegmentFrom(Log& log, Offset from) {
  const SegmentList& segments = log.segments();
  const size_t index = segments.IndexOf(from);
  if (from < log.local_start_offset() || segments.is_active(index))
    return MakeStatus(StatusCode::kOutOfRange, "offset {} of {} is not in a closed local segment",
                      from.value(), ToString(log.partition()));
  Segment& segment = segments.at(index);
  const Offset end = segments.EndOf(index, log.log_end_offset());
  DOHLE_ASSIGN_OR_RETURN(RemotePrefix prefix, log.PrefixBelow(end));
  const auto overlaps = [=](const UndecidedRange& range) {
    return range.first_offset < end && range.damage_offset > from;
  };
  if (segment.lost_from() || std::ranges::any_of(segments.undecided(), overlaps))
    return DataLossError("{} has lost records or transaction markers", segment.place().Path(kLogSuffix));

  SegmentExport exported{.base_offset = from,
                         .end_offset = end,
                         .epochs = EpochsBetween(prefix.epochs, from, end),
                         .producer_snapshot = std::move(prefix.producer_snapshot)};
  DOHLE_ASSIGN_OR_RETURN(const uint64_t position, segment.EndOfBatchesBelow(from, /*may_block=*/true));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment.FileToRead());
  exported.records = {std::move(file), position, segment.size() - position};
  segment.CloseFiles();
  bool complete = false;
  const auto collect = [&](const AbortedTransactionEntry& entry) {
    if (entry.first_offset < end) exported.aborted.push_back(entry);
    // All transactions that were aborted later started at or after this last stable offset.
    complete = entry.last_stable_offset >= end;
    return !complete;
  };
  for (size_t i = index; i < segments.size() && !complete; ++i)
    DOHLE_RETURN_IF_ERROR(segments.at(i).VisitAbortedTransactions(from, collect));
  return exported;
}

SegmentImport::SegmentImport(const Log& log, Offset base_offset, bool gaps_allowed, int64_t now_ms)
    : directory_(log.directory()),
      generation_(log.segments().generation()),
      index_interval_bytes_(log.config().index_interval_bytes),
      now_ms_(now_ms),
      rules_{log.log_start_offset(), log.local_start_offset(), gaps_allowed, log.epochs()},
      place_{&log.file_system(), &directory_, base_offset, kImportSuffix},
      next_offset_(base_offset) {}

SegmentImport::~SegmentImport() {
  if (segment_ != nullptr) place_.RemoveFiles();
}

Status SegmentImport::CreateSegment() {
  if (segment_ != nullptr) return OkStatus();
  if (place_.base_offset < Offset(0) || !place_.CanHold(rules_.end_offset - 1))
    return DataLossError("no segment of {} can hold the offsets {} to {}", directory_,
                         place_.base_offset.value(), rules_.end_offset.value() - 1);
  DOHLE_RETURN_IF_ERROR(place_.file_system->Remove(place_.Path(kTransactionIndexSuffix)));
  DOHLE_ASSIGN_OR_RETURN(segment_, Segment::Create(place_, now_ms_));
  return OkStatus();
}

Status SegmentImport::Append(std::string_view bytes) {
  unparsed_.append(bytes);
  DOHLE_ASSIGN_OR_RETURN(const ParsedBatches parsed, ParsedBatches::Parse(unparsed_));
  if (parsed.headers.empty()) return OkStatus();
  // DeleteRecords can leave the start of the archive in the middle of a batch.
  if (segment_ == nullptr)
    next_offset_ = place_.base_offset = std::min(next_offset_, parsed.headers[0].base_offset);
  DOHLE_RETURN_IF_ERROR(CreateSegment());
  ParsedBatches wanted;
  size_t position = 0;
  for (const BatchHeader& header : parsed.headers) {
    if (header.base_offset >= rules_.end_offset) break;
    const std::string_view batch = parsed.bytes.substr(position, static_cast<size_t>(header.size()));
    if (const std::optional<Damage> damage = CheckBatch(batch, next_offset_, std::nullopt, rules_))
      return DataLossError("the remote records do not fit {}: {}", directory_, Describe(*damage));
    wanted.headers.push_back(header);
    position += batch.size();
    next_offset_ = header.next_offset();
  }
  wanted.bytes = parsed.bytes.substr(0, position);
  if (position > 0) DOHLE_RETURN_IF_ERROR(segment_->Append(wanted, index_interval_bytes_));
  unparsed_.erase(0, parsed.bytes.size());
  return OkStatus();
}

Status SegmentImport::Seal(std::vector<AbortedTransactionEntry> aborted, std::string producer_snapshot) {
  if (!complete() && (!rules_.gaps_allowed || !unparsed_.empty()))
    return DataLossError("the remote records for {} end at offset {} instead of {}", directory_,
                         next_offset_.value(), rules_.end_offset.value());
  DOHLE_RETURN_IF_ERROR(CreateSegment());
  producer_snapshot_ = std::move(producer_snapshot);
  if (!DecodeProducerSnapshot(producer_snapshot_, [](ProducerId, const ProducerEntry&) {}).ok()) {
    DOHLE_ASSIGN_OR_RETURN(producer_snapshot_, SnapshotOfAborted(aborted, place_.base_offset));
  }
  std::ranges::sort(aborted, {}, &AbortedTransactionEntry::last_offset);
  for (const AbortedTransactionEntry& entry : aborted) {
    if (entry.last_offset >= place_.base_offset && entry.last_offset < rules_.end_offset)
      DOHLE_RETURN_IF_ERROR(segment_->AddAbortedTransaction(entry));
  }
  DOHLE_RETURN_IF_ERROR(segment_->Seal());
  return segment_->Sync();
}

Status SegmentImport::Install(Log& log) {
  if (!log.has_remote_prefix() || log.local_start_offset() != rules_.end_offset ||
      log.directory() != directory_ || log.segments().generation() != generation_)
    return MakeStatus(StatusCode::kAborted, "{} has changed during the download", ToString(log.partition()));
  if (rules_.gaps_allowed) DOHLE_RETURN_IF_ERROR(log.MarkCompacted());
  return log.Prepend(*segment_, producer_snapshot_, now_ms_);
}

}  // namespace dohle::storage
