#include "broker/storage/log_reader.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "broker/storage/segment/batch_scanner.h"

namespace dohle::storage {
namespace {

// A client discards an incomplete batch at the end of a response and fetches it again. Reads of at least this
// size are therefore shortened to a batch boundary. The index lookup costs about as much as sending a few
// KiB.
constexpr uint64_t kMinTrimmedBytes = 128 * 1024;
// Checking the base offsets in this many bytes takes at most about 32 small reads from the page cache.
constexpr uint64_t kMaxCheaplyCheckedBytes = 64 * 1024;
// A read of the newest batches checks the headers in this many bytes, which takes one system call.
constexpr size_t kCheckedNewestBytes = 4096;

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
  result.from_recent_position = start.has_value() && *start < end;
  if (!result.from_recent_position) {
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
  if (!options.may_block && !segment.is_open()) return UnavailableError("the segment is not open");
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
      if (!options.may_block && !segment.index().loaded()) return UnavailableError("the index is not loaded");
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

// Shortens `result` so that it ends before the first batch whose base offset is damaged, and returns kDataLoss if
// no batch remains. Clients cannot notice such damage, because the CRC does not cover the base offset. `end` is
// the end offset of `segment`.
Status CheckBaseOffsets(Segment& segment, Offset end, const ReadOptions& options, ReadResult& result) {
  const uint64_t limit = result.position + result.records.length;
  BatchScanner scanner(*result.records.file, result.position, segment.size(), options.may_block);
  Offset expected = segment.base_offset();
  // The position of the previous batch if that follows a gap. Only its successor can confirm such a batch.
  std::optional<uint64_t> unconfirmed;
  while (true) {
    const StatusOr<bool> more = scanner.Next();
    const BatchHeader& header = scanner.header();
    if (IndicatesDamage(more.status())) {
      if (header.base_offset >= Offset(0)) return OkStatus();  // Clients notice all other invalid headers.
      unconfirmed.reset();
    } else if (!more.ok() || !*more) {
      return more.status();
    }
    const bool overlaps = header.base_offset < expected;
    const uint64_t position = overlaps ? unconfirmed.value_or(scanner.position()) : scanner.position();
    if (position >= limit) return OkStatus();
    if (overlaps || header.next_offset() > end || header.next_offset() <= options.offset) {
      result.records.length = position - result.position;
      result.has_more = true;
      if (result.records.length > 0) return OkStatus();
      return DataLossError("the batch at position {} of {} has damaged offsets", position,
                           segment.place().Path(kLogSuffix));
    }
    // Only the previous batch shows whether the read starts inside this one, or its base offset is too low.
    if (result.from_recent_position && header.base_offset < options.offset)
      DOHLE_RETURN_IF_ERROR(segment.Find(options.offset, options.may_block).status());
    unconfirmed =
        header.base_offset > std::max(expected, options.offset) ? std::optional(position) : std::nullopt;
    expected = header.next_offset();
  }
}

// Decides whether CheckBaseOffsets() examines `result`, which lies in the segment `index`. That check reads every
// batch header, which would make the fetches of a busy log slower. It is therefore left out for regular reads of
// cached batches that this process has appended, unless their segment is small.
bool ShouldCheckBaseOffsets(SegmentList& segments, size_t index, const ReadOptions& options,
                            const ReadResult& result) {
  const Segment& segment = segments.at(index);
  if (result.position < segment.opened_size() || result.irregularity) return true;
  // A fetch may block only after it has missed the page cache or has needed a transaction index. The search for the
  // first batch may have loaded a short range since then.
  const env::FileSlice& records = result.records;
  if (options.may_block && (records.length <= kMaxCheaplyCheckedBytes ||
                            !records.file->SeemsCached(records.position, records.length)))
    return true;
  if (segment.size() > kMaxCheaplyCheckedBytes) return false;
  // A consumer that keeps up with the log starts at a recent position, for which OffsetsAreConsecutive() is cheaper.
  return !segments.is_active(index) || !result.from_recent_position;
}

// Returns true if the batches in the first kCheckedNewestBytes of `records` start exactly at `first` and have no
// gaps or overlaps. Returns false if those bytes cannot be read.
bool OffsetsAreConsecutive(const env::FileSlice& records, Offset first, bool may_block) {
  std::array<char, kCheckedNewestBytes> bytes;
  const auto size = static_cast<size_t>(std::min<uint64_t>(bytes.size(), records.length));
  const StatusOr<size_t> got = may_block ? records.file->ReadAt(records.position, bytes.data(), size)
                                         : records.file->ReadAtIfCached(records.position, bytes.data(), size);
  if (!got.ok() || *got != size) return false;
  Offset expected = first;
  for (size_t at = 0; at + kBatchHeaderBytes <= size;) {
    const kafka::RecordBatchView batch(std::string_view(bytes.data() + at, kBatchHeaderBytes));
    if (batch.base_offset() != expected || batch.length() < 0) return false;
    expected = batch.next_offset();
    at += batch.size();
  }
  return true;
}

// Returns the offset after the last batch that begins in `records`, which is a part of `segment`.
StatusOr<Offset> EndOfSlice(Segment& segment, const env::FileSlice& records) {
  const uint64_t end = records.position + records.length;
  DOHLE_RETURN_IF_ERROR(segment.EnsureIndexesLoaded());
  DOHLE_ASSIGN_OR_RETURN(const OffsetPosition indexed,
                         segment.index().LookupPosition(end - 1, /*may_block=*/true));
  BatchScanner scanner(*records.file, std::max<uint64_t>(indexed.position, records.position), segment.size());
  while (true) {
    DOHLE_ASSIGN_OR_RETURN(const bool found, scanner.Next());
    if (!found) return DataLossError("the index does not match the batches");
    if (scanner.position() + static_cast<uint64_t>(scanner.header().size()) >= end)
      return scanner.header().next_offset();
  }
}

// Adds the aborted transactions that overlap the records of `result`. The records lie in the segment `index`,
// and end at or below `upper_bound`.
Status CollectAborted(const SegmentList& segments, size_t index, Offset upper_bound,
                      const ReadOptions& options, ReadResult& result) {
  size_t next = index;
  while (next < segments.size() && !segments.at(next).MayHaveAbortedTransactions(options.offset)) ++next;
  if (next == segments.size() || result.records.length == 0) return OkStatus();
  if (!options.may_block) return UnavailableError("the transaction index must be read");
  // Without this bound, a consumer that is far behind would receive all later aborts in every response. A failure
  // is ignored, because the wider bound is correct too.
  if (result.has_more)
    upper_bound = std::min(upper_bound, EndOfSlice(segments.at(index), result.records).value_or(upper_bound));
  bool complete = false;
  const auto collect = [&](const AbortedTransactionEntry& entry) {
    if (entry.first_offset < upper_bound) result.aborted.push_back({entry.producer_id, entry.first_offset});
    // All transactions that were aborted later started at or after this last stable offset.
    complete = entry.last_stable_offset >= upper_bound;
    return !complete;
  };
  for (; next < segments.size() && !complete; ++next)
    DOHLE_RETURN_IF_ERROR(segments.at(next).VisitAbortedTransactions(options.offset, collect));
  return OkStatus();
}

}  // namespace

StatusOr<ReadResult> ReadBatches(SegmentList& segments, const LogOffsets& offsets,
                                 const LeaderEpochCache& epochs, const ReadOptions& options) {
  DOHLE_CHECK(offsets.local_start() <= options.offset && options.offset <= offsets.end());
  Offset upper_bound = std::min(options.upper_bound, offsets.end());
  for (const UndecidedRange& range : segments.undecided()) {
    if (!options.aborted_transactions || options.offset >= range.damage_offset) continue;
    if (options.offset >= range.first_offset)
      return DataLossError(
          "the outcome of the transaction at offset {} is unknown, because offset {} is damaged",
          range.first_offset.value(), range.damage_offset.value());
    upper_bound = std::min(upper_bound, range.first_offset);
  }
  size_t i = segments.IndexOf(options.offset);
  // Compaction may have removed the last batches of a segment. The read then continues in the next one.
  for (; options.offset < upper_bound && i < segments.size() && segments.at(i).base_offset() < upper_bound;
       ++i) {
    DOHLE_ASSIGN_OR_RETURN(const uint64_t end,
                           UpperPosition(segments, i, offsets.end(), upper_bound, options.may_block));
    DOHLE_ASSIGN_OR_RETURN(std::optional<ReadResult> result,
                           ReadSegment(segments.at(i), end, segments.recent(), epochs, options));
    if (!result.has_value()) continue;
    // The kernel can evict even unflushed records after their write-back. CheckBaseOffsets() then returns
    // kUnavailable if the read must not block.
    const bool suspect = result->from_recent_position && options.check_newest_offsets &&
                         !OffsetsAreConsecutive(result->records, options.offset, options.may_block);
    if (suspect || ShouldCheckBaseOffsets(segments, i, options, *result))
      DOHLE_RETURN_IF_ERROR(
          CheckBaseOffsets(segments.at(i), segments.EndOf(i, offsets.end()), options, *result));
    if (segments.EndOf(i, offsets.end()) < upper_bound) result->has_more = true;
    if (options.aborted_transactions)
      DOHLE_RETURN_IF_ERROR(CollectAborted(segments, i, upper_bound, options, *result));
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
