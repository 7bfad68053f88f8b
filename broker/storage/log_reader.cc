#include "broker/storage/log_reader.h"

#include <algorithm>

#include "broker/storage/batch_scanner.h"

namespace dohle::storage {
namespace {

// A client discards an incomplete batch at the end of a response and fetches it again. Reads of at least this
// size are therefore shortened to a batch boundary. The index lookup costs about as much as sending a few
// KiB.
constexpr uint64_t kMinTrimmedBytes = 128 * 1024;

std::optional<Damage> IrregularityOf(const BatchPosition& batch, Offset requested,
                                     const LeaderEpochCache& epochs) {
  if (batch.base_offset > requested) return Damage{Damage::Kind::kMissing, requested, batch.base_offset};
  const LeaderEpoch epoch = epochs.EpochFor(batch.last_offset);
  if (epoch == kNoLeaderEpoch || epoch == batch.leader_epoch) return std::nullopt;
  return Damage{Damage::Kind::kWrongEpoch, requested, batch.last_offset + 1};
}

// Returns the position in the segment of the batch that contains `upper_bound`, or the size of the segment if
// the bound is beyond it.
StatusOr<uint64_t> UpperPosition(SegmentList& segments, size_t index, Offset log_end, Offset upper_bound,
                                 bool may_block) {
  Segment& segment = segments.at(index);
  if (upper_bound >= segments.EndOf(index, log_end)) return segment.size();
  if (const auto known = segments.recent().Find(upper_bound, segment.base_offset())) return *known;
  DOHLE_ASSIGN_OR_RETURN(const uint64_t position, segment.EndOfBatchesBelow(upper_bound, may_block));
  segments.recent().Add(upper_bound, segment.base_offset(), position);
  return position;
}

// Returns the requested batches that lie below the position `end` of `segment`, or nothing if there are none.
StatusOr<std::optional<ReadResult>> ReadSegment(Segment& segment, uint64_t end, const RecentPositions& recent,
                                                const LeaderEpochCache& epochs, const ReadOptions& options) {
  DOHLE_CHECK(end <= segment.size());
  ReadResult result;
  result.segment_base_offset = segment.base_offset();
  std::optional<uint64_t> start = recent.Find(options.offset, segment.base_offset());
  uint64_t first_batch_bytes = 0;
  if (!start.has_value() || *start >= end) {
    DOHLE_ASSIGN_OR_RETURN(const auto found, segment.Find(options.offset, options.may_block));
    if (!found.has_value() || found->position >= end) return std::nullopt;
    start = found->position;
    first_batch_bytes = found->size;
    result.irregularity = IrregularityOf(*found, options.offset, epochs);
  }
  result.position = *start;
  DOHLE_CHECK(*start < end);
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
    } else if (length >= kMinTrimmedBytes) {
      DOHLE_RETURN_IF_ERROR(segment.EnsureIndexesLoaded());
      DOHLE_ASSIGN_OR_RETURN(const OffsetPosition boundary,
                             segment.index().LookupPosition(*start + length, options.may_block));
      if (boundary.position >= *start + first_batch_bytes) length = boundary.position - *start;
    }
  }
  DOHLE_CHECK(*start + length <= end);  // A consumer must not receive records beyond its upper bound.
  DOHLE_CHECK(length <= options.max_bytes || options.min_one_batch);
  result.records = env::FileSlice{std::move(file), *start, length};
  result.has_more = length < available;
  return result;
}

Status CollectAborted(const SegmentList& segments, size_t index, Offset from, Offset upper_bound,
                      std::vector<AbortedTransaction>& into) {
  for (; index < segments.size(); ++index) {
    Segment& segment = segments.at(index);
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

}  // namespace

StatusOr<ReadResult> ReadBatches(SegmentList& segments, const LogOffsets& offsets,
                                 const LeaderEpochCache& epochs, const ReadOptions& options) {
  DOHLE_CHECK(offsets.start() <= options.offset && options.offset <= offsets.end());
  const Offset upper_bound = std::min(options.upper_bound, offsets.end());
  size_t i = segments.IndexOf(options.offset);
  // Compaction may have removed the last batches of a segment. The read then continues in the next one.
  for (; options.offset < upper_bound && i < segments.size() && segments.at(i).base_offset() < upper_bound;
       ++i) {
    DOHLE_ASSIGN_OR_RETURN(const uint64_t end,
                           UpperPosition(segments, i, offsets.end(), upper_bound, options.may_block));
    DOHLE_ASSIGN_OR_RETURN(std::optional<ReadResult> result,
                           ReadSegment(segments.at(i), end, segments.recent(), epochs, options));
    if (!result.has_value()) continue;
    if (segments.EndOf(i, offsets.end()) < upper_bound) result->has_more = true;
    if (options.aborted_transactions)
      DOHLE_RETURN_IF_ERROR(CollectAborted(segments, i, options.offset, upper_bound, result->aborted));
    return *std::move(result);
  }
  ReadResult nothing;
  const Segment& segment = segments.at(std::min(i, segments.size() - 1));
  nothing.segment_base_offset = segment.base_offset();
  nothing.position = segment.size();
  // Any other bound may lie inside the requested batch, which is then not missing.
  const bool bound_ends_segment = upper_bound == offsets.end() || segments.HasBase(upper_bound);
  if (options.offset < upper_bound && bound_ends_segment)
    nothing.irregularity = Damage{Damage::Kind::kMissing, options.offset, upper_bound};
  return nothing;
}

}  // namespace dohle::storage
