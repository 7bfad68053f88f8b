#include <algorithm>

#include "broker/storage/batch_scanner.h"
#include "broker/storage/deferred_record_search.h"
#include "broker/storage/leader_epoch_cache.h"
#include "broker/storage/log.h"
#include "broker/storage/record_search.h"
#include "broker/storage/segment_list.h"
#include "broker/storage/transaction_index.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

// A client discards an incomplete batch at the end of a response and fetches it again. Reads of at least this
// size are therefore shortened to a batch boundary. The index lookup costs about as much as sending a few
// KiB.
constexpr uint64_t kWorthTrimming = 128 * 1024;

// Reads the current batch of `scanner`. Returns kDataLoss if its CRC is wrong.
StatusOr<std::string> ReadBatch(const env::File& file, const BatchScanner& scanner) {
  std::string batch(static_cast<size_t>(scanner.header().size()), '\0');
  DOHLE_RETURN_IF_ERROR(file.ReadAt(scanner.position(), batch.data(), batch.size()).status());
  if (BatchCrcMatches(batch)) return batch;
  return MakeStatus(StatusCode::kDataLoss, "the batch at offset {} has a wrong CRC",
                    scanner.header().base_offset.value());
}

// Returns the greatest timestamp of the segment's records in [from, to), or -1 if there are none.
StatusOr<int64_t> ScanMaxTimestamp(Segment& segment, Offset from, Offset to, DeferredRecordSearch* deferred) {
  int64_t greatest_ms = -1;
  DOHLE_ASSIGN_OR_RETURN(const std::optional<BatchPosition> first, segment.Find(from));
  if (!first.has_value()) return greatest_ms;
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, segment.FileToRead());
  BatchScanner scanner(*file, first->position, segment.size());
  while (true) {
    DOHLE_ASSIGN_OR_RETURN(const bool more, scanner.Next());
    const BatchHeader& header = scanner.header();
    if (!more || header.base_offset >= to) return greatest_ms;
    if (header.record_count == 0 || header.max_timestamp <= greatest_ms) continue;
    int64_t in_range_ms = header.max_timestamp;
    if (header.base_offset < from || header.last_offset() >= to) {
      DOHLE_ASSIGN_OR_RETURN(const std::string batch, ReadBatch(*file, scanner));
      const env::FileSlice location{file, scanner.position(), batch.size()};
      DOHLE_ASSIGN_OR_RETURN(in_range_ms, deferred != nullptr ? deferred->FindMax(batch, location, from, to)
                                                              : FindMaxTimestamp(batch, from, to));
    }
    greatest_ms = std::max(greatest_ms, in_range_ms);
  }
}

std::optional<Damage> IrregularityOf(const BatchPosition& batch, Offset requested,
                                     const LeaderEpochCache& epochs) {
  if (batch.base_offset > requested) return Damage{Damage::Kind::kMissing, requested, batch.base_offset};
  const LeaderEpoch epoch = epochs.EpochFor(batch.last_offset);
  if (epoch == kNoLeaderEpoch || epoch == batch.leader_epoch) return std::nullopt;
  return Damage{Damage::Kind::kWrongEpoch, requested, batch.last_offset + 1};
}

}  // namespace

StatusOr<ReadResult> Log::Read(const ReadOptions& options) {
  if (options.offset < log_start_offset_ || options.offset > log_end_offset_)
    return MakeStatus(StatusCode::kOutOfRange, "offset {} of {} is outside the range [{}, {}]",
                      options.offset.value(), ToString(partition_), log_start_offset_.value(),
                      log_end_offset_.value());
  const Offset upper_bound = std::min(options.upper_bound, log_end_offset_);
  size_t i = segments_->IndexOf(options.offset);
  if (options.offset < upper_bound) {
    // Compaction may have removed the last batches of a segment. The read then continues in the next one.
    for (; i < segments_->size() && segments_->at(i).base_offset() < upper_bound; ++i) {
      DOHLE_ASSIGN_OR_RETURN(std::optional<ReadResult> result, ReadSegment(i, options, upper_bound));
      if (result.has_value()) return *std::move(result);
    }
  }
  ReadResult nothing;
  const Segment& segment = segments_->at(std::min(i, segments_->size() - 1));
  nothing.segment_base_offset = segment.base_offset();
  nothing.position = segment.size();
  // Any other bound may lie inside the requested batch, which is then not missing.
  const bool bound_ends_segment = upper_bound == log_end_offset_ || segments_->HasBase(upper_bound);
  if (options.offset < upper_bound && bound_ends_segment)
    nothing.irregularity = Damage{Damage::Kind::kMissing, options.offset, upper_bound};
  return nothing;
}

// Returns the position in the segment of the batch that contains `upper_bound`, or the size of the segment if
// the bound is beyond it.
StatusOr<uint64_t> Log::UpperPosition(size_t index, Offset upper_bound, bool may_block) {
  Segment& segment = segments_->at(index);
  const bool last = index + 1 == segments_->size();
  if (upper_bound >= (last ? log_end_offset_ : segments_->at(index + 1).base_offset())) return segment.size();
  if (const auto known = segments_->recent().Find(upper_bound, segment.base_offset())) return *known;
  DOHLE_ASSIGN_OR_RETURN(const uint64_t position, segment.EndOfBatchesBelow(upper_bound, may_block));
  segments_->recent().Add(upper_bound, segment.base_offset(), position);
  return position;
}

StatusOr<std::optional<ReadResult>> Log::ReadSegment(size_t index, const ReadOptions& options,
                                                     Offset upper_bound) {
  Segment& segment = segments_->at(index);
  DOHLE_ASSIGN_OR_RETURN(const uint64_t end, UpperPosition(index, upper_bound, options.may_block));
  ReadResult result;
  result.segment_base_offset = segment.base_offset();
  std::optional<uint64_t> start = segments_->recent().Find(options.offset, segment.base_offset());
  uint64_t first_batch_bytes = 0;
  if (!start.has_value() || *start >= end) {
    DOHLE_ASSIGN_OR_RETURN(const auto found, segment.Find(options.offset, options.may_block));
    if (!found.has_value() || found->position >= end) return std::nullopt;
    start = found->position;
    first_batch_bytes = found->size;
    result.irregularity = IrregularityOf(*found, options.offset, *epochs_);
  }
  result.position = *start;
  const uint64_t available = end - *start;
  uint64_t length = std::min(available, options.max_bytes);
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment.FileToRead());
  if (length < available) {
    if (first_batch_bytes == 0) {
      BatchScanner scanner(*file, *start, end, options.may_block);
      DOHLE_RETURN_IF_ERROR(scanner.Next().status());
      first_batch_bytes = static_cast<uint64_t>(scanner.header().size());
    }
    if (length < first_batch_bytes) {
      length = options.min_one_batch ? std::min(first_batch_bytes, available) : length;
      result.first_batch_incomplete = length < first_batch_bytes;
    } else if (length >= kWorthTrimming) {
      DOHLE_ASSIGN_OR_RETURN(const uint64_t beginning,
                             segment.LastIndexedPositionAtOrBefore(*start + length, options.may_block));
      if (beginning >= *start + first_batch_bytes) length = beginning - *start;
    }
  }
  result.records = env::FileSlice{std::move(file), *start, length};
  result.has_more = length < available ||
                    (index + 1 < segments_->size() && segments_->at(index + 1).base_offset() < upper_bound);
  if (options.aborted_transactions)
    DOHLE_RETURN_IF_ERROR(CollectAborted(index, options.offset, upper_bound, result.aborted));
  return result;
}

Status Log::CollectAborted(size_t index, Offset from, Offset upper_bound,
                           std::vector<AbortedTransaction>& into) {
  for (; index < segments_->size(); ++index) {
    Segment& segment = segments_->at(index);
    if (!segment.maybe_has_transaction_index()) continue;
    DOHLE_ASSIGN_OR_RETURN(const std::vector<AbortedTransactionEntry> entries,
                           ReadTransactionIndex(segment.place()));
    if (entries.empty()) segment.set_maybe_has_transaction_index(false);
    for (const AbortedTransactionEntry& entry : entries) {
      if (entry.last_offset >= from && entry.first_offset < upper_bound)
        into.push_back({entry.producer_id, entry.first_offset});
      // All transactions that were aborted later started at or after this last stable offset.
      if (entry.last_stable_offset >= upper_bound) return OkStatus();
    }
  }
  return OkStatus();
}

StatusOr<std::optional<TimestampedOffset>> Log::SearchTimestamp(Segment& segment, int64_t timestamp_ms,
                                                                Offset upper_bound,
                                                                DeferredRecordSearch* deferred) {
  DOHLE_ASSIGN_OR_RETURN(uint64_t start, segment.TimestampSearchStart(timestamp_ms, log_start_offset_));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment.FileToRead());
  if (start > 0) {
    BatchScanner first(*file, start, segment.size());
    if (first.Next().status().code() == StatusCode::kDataLoss) {
      DOHLE_RETURN_IF_ERROR(segment.RebuildIndexes());
      start = 0;
    }
  }
  BatchScanner scanner(*file, start, segment.size());
  while (true) {
    DOHLE_ASSIGN_OR_RETURN(const bool more, scanner.Next());
    if (!more || scanner.header().base_offset >= upper_bound) return std::nullopt;
    const BatchHeader& header = scanner.header();
    if (header.max_timestamp < timestamp_ms || header.last_offset() < log_start_offset_) continue;
    DOHLE_ASSIGN_OR_RETURN(const std::string batch, ReadBatch(*file, scanner));
    const env::FileSlice location{file, scanner.position(), batch.size()};
    DOHLE_ASSIGN_OR_RETURN(const std::optional<TimestampOffset> found,
                           deferred != nullptr
                               ? deferred->Find(batch, location, timestamp_ms, log_start_offset_)
                               : FindRecordByTimestamp(batch, timestamp_ms, log_start_offset_));
    if (found.has_value()) {
      if (found->offset >= upper_bound) return std::nullopt;
      return TimestampedOffset{found->timestamp_ms, found->offset, header.leader_epoch};
    }
  }
}

StatusOr<std::optional<TimestampedOffset>> Log::OffsetForTimestamp(int64_t timestamp_ms, Offset upper_bound,
                                                                   DeferredRecordSearch* deferred) {
  for (size_t i = segments_->IndexOf(log_start_offset_); i < segments_->size(); ++i) {
    Segment& segment = segments_->at(i);
    if (segment.base_offset() >= upper_bound) break;
    DOHLE_ASSIGN_OR_RETURN(const TimestampOffset max, segment.MaxTimestamp());
    if (max.timestamp_ms < timestamp_ms) continue;
    DOHLE_ASSIGN_OR_RETURN(const auto found, SearchTimestamp(segment, timestamp_ms, upper_bound, deferred));
    if (found.has_value()) return found;
  }
  return std::nullopt;
}

StatusOr<std::optional<TimestampedOffset>> Log::MaxTimestampIn(Segment& segment, Offset upper_bound,
                                                               DeferredRecordSearch* deferred) {
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset overall, segment.MaxTimestamp());
  DOHLE_ASSIGN_OR_RETURN(auto found, SearchTimestamp(segment, overall.timestamp_ms, upper_bound, deferred));
  if (found.has_value()) return found;
  // The newest record is deleted or not yet committed. If the newest indexed record below the bound still
  // exists, only the batches after the last index entry can be newer, and the rest need not be scanned.
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset indexed,
                         segment.time_index().LastBelow(segment.place(), upper_bound));
  if (indexed.timestamp_ms >= 0) {
    DOHLE_ASSIGN_OR_RETURN(found, SearchTimestamp(segment, indexed.timestamp_ms, upper_bound, deferred));
  }
  Offset from = log_start_offset_;
  if (found.has_value()) {
    DOHLE_ASSIGN_OR_RETURN(const OffsetPosition entry,
                           segment.offset_index().Lookup(segment.place(), upper_bound - 1));
    from = std::max(from, entry.offset);
  }
  DOHLE_ASSIGN_OR_RETURN(const int64_t scanned_ms, ScanMaxTimestamp(segment, from, upper_bound, deferred));
  if (scanned_ms <= (found.has_value() ? found->timestamp_ms : -1)) return found;
  return SearchTimestamp(segment, scanned_ms, upper_bound, deferred);
}

StatusOr<std::optional<TimestampedOffset>> Log::MaxTimestamp(Offset upper_bound,
                                                             DeferredRecordSearch* deferred) {
  upper_bound = std::min(upper_bound, log_end_offset_);
  std::optional<TimestampedOffset> best;
  if (upper_bound <= log_start_offset_) return best;
  // The greatest timestamp of a segment is only an upper limit, so the most promising segment comes first.
  std::vector<std::pair<int64_t, size_t>> candidates;
  for (size_t i = segments_->IndexOf(log_start_offset_); i <= segments_->IndexOf(upper_bound - 1); ++i) {
    DOHLE_ASSIGN_OR_RETURN(const TimestampOffset max, segments_->at(i).MaxTimestamp());
    if (max.timestamp_ms >= 0) candidates.emplace_back(-max.timestamp_ms, i);
  }
  std::sort(candidates.begin(), candidates.end());
  const auto improves = [&best](int64_t timestamp_ms, Offset offset) {
    return !best || timestamp_ms > best->timestamp_ms ||
           (timestamp_ms == best->timestamp_ms && offset < best->offset);
  };
  for (const auto& [negated_ms, index] : candidates) {
    Segment& segment = segments_->at(index);
    if (!improves(-negated_ms, segment.base_offset())) break;
    DOHLE_ASSIGN_OR_RETURN(const auto found, MaxTimestampIn(segment, upper_bound, deferred));
    if (found.has_value() && improves(found->timestamp_ms, found->offset)) best = found;
  }
  return best;
}

}  // namespace dohle::storage
