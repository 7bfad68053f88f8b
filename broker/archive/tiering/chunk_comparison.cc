#include "broker/archive/tiering/chunk_comparison.h"

#include <algorithm>

#include "broker/archive/chunk/chunk_footer.h"
#include "broker/archive/chunk/chunk_writer.h"
#include "broker/archive/chunk/object_check.h"
#include "broker/archive/tiering/partition_worker.h"
#include "broker/storage/segment/batch_header.h"
#include "lib/base/check.h"

namespace dohle::archive {
namespace {

// Returns true if the batch is still as its producer wrote it, so that all replicas have the same bytes.
// Compaction removes records or adds a delete horizon, and a repair writes empty batches and markers, so such
// batches are excluded.
bool IsAsProduced(const storage::BatchHeader& header) {
  return !header.control() && !header.has_delete_horizon() &&
         header.record_count == int64_t{header.last_offset_delta} + 1;
}

struct ArchivedBatch {
  Offset base_offset{0};
  Offset end_offset{0};
  uint32_t crc = 0;
  bool follows_gap = false;
};

// Compares the consecutive pieces of a download with local segments.
struct PieceComparer {
  env::Task<void> Add(std::string_view piece) {
    auto compare = [&] { Compare(Parse(piece)); };
    if (!result.differs_at && error.ok()) co_await replica::OnIoThread(pool, compare);
  }

  // Returns the comparable batches whose headers end in `piece`.
  std::vector<ArchivedBatch> Parse(std::string_view piece) {
    std::vector<ArchivedBatch> batches;
    while (true) {
      const auto skipped = static_cast<size_t>(std::min<uint64_t>(payload_left, piece.size()));
      payload_left -= skipped;
      const std::string_view part = piece.substr(skipped, storage::kBatchHeaderBytes - header_bytes.size());
      header_bytes.append(part);
      piece.remove_prefix(skipped + part.size());
      if (header_bytes.size() < storage::kBatchHeaderBytes) return batches;
      const storage::BatchHeader header = storage::DecodeBatchHeader(header_bytes.data());
      // After an implausible header, skip the rest of the download. The caller notices the damage when it
      // verifies the checksum.
      payload_left =
          header.plausible() ? static_cast<uint64_t>(header.size()) - storage::kBatchHeaderBytes : UINT64_MAX;
      if (header.plausible() && IsAsProduced(header) && header.base_offset < result.end)
        batches.push_back({header.base_offset, header.next_offset(),
                           kafka::RecordBatchView(header_bytes).crc(), header.base_offset > next_archived});
      if (header.plausible()) next_archived = header.next_offset();
      header_bytes.clear();
    }
  }

  // Consumes the local batches up to the end of `archived`.
  void Compare(const std::vector<ArchivedBatch>& archived) {
    if (archived.empty()) return;
    for (; next_segment < segments.size(); ++next_segment) {
      storage::SegmentExport& segment = segments[next_segment];
      uint64_t consumed = 0;
      Offset next = segment.base_offset;
      bool stopped = false;
      const Status visited = VisitVerifiedBatches(segment, [&](std::string_view batch) {
        const storage::BatchHeader ours = storage::DecodeBatchHeader(&batch.front());
        const auto theirs =
            std::ranges::upper_bound(archived, ours.base_offset, {}, &ArchivedBatch::end_offset);
        stopped = ours.base_offset >= std::min(archived.back().end_offset, result.end);
        if (stopped) return false;
        const bool overlap =
            IsAsProduced(ours) && theirs != archived.end() && theirs->base_offset < ours.next_offset();
        const bool same = overlap && theirs->base_offset == ours.base_offset &&
                          theirs->crc == kafka::RecordBatchView(batch).crc();
        result.matched = result.matched || same;
        // A difference counts only if neither batch follows a gap in the offsets. The checksum of a batch
        // does not cover its base offset, so a damaged base offset could have moved the batch into a gap that
        // compaction has left.
        if (overlap && !same && !theirs->follows_gap && ours.base_offset <= next) {
          result.differs_at = std::max({theirs->base_offset, ours.base_offset, segment.base_offset});
          stopped = true;
          return false;
        }
        consumed += batch.size();
        next = ours.next_offset();
        return true;
      });
      if (!absl::IsDataLoss(visited)) error.Update(visited);
      if (!stopped) continue;
      DOHLE_CHECK(consumed < segment.records.length);
      segment.base_offset = next;
      segment.records.position += consumed;
      segment.records.length -= consumed;
      return;
    }
  }

  env::BlockingPool& pool;
  std::vector<storage::SegmentExport> segments;
  ChunkComparison result;
  Offset next_archived;  // The end of the last parsed batch.
  Status error = {};
  size_t next_segment = 0;
  std::string header_bytes = {};  // The start of a header that continues in the next piece.
  uint64_t payload_left = 0;      // The number of bytes before the next header.
};

// A search gives up after this many downloads in which it has found no batch that it could compare.
constexpr int kMaxBlindComparisons = 8;
constexpr size_t kMaxComparedSegments = 4;

LeaderEpoch LastEpochBetween(std::span<const storage::EpochStart> epochs, Offset from, Offset end) {
  const std::vector<storage::EpochStart> between = storage::EpochsBetween(epochs, from, end);
  return between.empty() ? kNoLeaderEpoch : between.back().epoch;
}

// Returns the offset below which `log` and the uploaded `copy` should have the same records, according to
// their leader epochs.
Offset EndOfPresumedHistory(const replica::ObservedLog& log, const storage::ArchivedRange& copy) {
  if (LastEpochBetween(copy.epochs, copy.start_offset, copy.end_offset) ==
      LastEpochBetween(log.epochs, log.log_start, log.log_end))
    return std::min(copy.end_offset, log.log_end);
  return storage::AgreedEnd(copy, log.epochs, log.log_start, log.log_end);
}

// Opens the last few local segments that overlap [from, end), which may include the active segment. The
// returned ranges extend to the end of their segments, because a batch that spans the offset `end` must be
// compared too.
StatusOr<std::vector<storage::SegmentExport>> ExportLastBatches(storage::Log& log, Offset from, Offset end) {
  std::vector<storage::SegmentExport> exports;
  const storage::SegmentList& segments = log.segments();
  from = std::max(from, log.local_start_offset());
  end = std::min(end, log.log_end_offset());
  while (from < end && exports.size() < kMaxComparedSegments) {
    const size_t index = segments.IndexOf(end - 1);
    storage::Segment& segment = segments.at(index);
    storage::SegmentExport part{std::max(from, segment.base_offset()),
                                segments.EndOf(index, log.log_end_offset()),
                                {},
                                /*gaps_expected=*/true};
    if (part.base_offset >= end) break;
    end = part.base_offset;
    if (segment.size() == 0) continue;
    const StatusOr<uint64_t> position = segment.EndOfBatchesBelow(part.base_offset, /*may_block=*/true);
    const StatusOr<std::shared_ptr<env::File>> file = segment.FileToRead();
    const Status opened = position.ok() ? file.status() : position.status();
    // Skip a damaged segment instead of failing. Its repair may need the uploaded copy, which must not be
    // blocked by a failed comparison.
    if (absl::IsDataLoss(opened) || absl::IsNotFound(opened)) continue;
    if (!opened.ok()) return opened;
    if (*position >= segment.size()) continue;
    part.records = {*file, *position, segment.size() - *position};
    part.epochs = storage::EpochsBetween(log.epochs().entries(), part.base_offset, part.end_offset);
    exports.push_back(std::move(part));
  }
  std::ranges::reverse(exports);
  return exports;
}

// One call of FindReusedObjects().
struct ReuseSearch {
  // Compares the log with the chunks if `in_chunks` is true, and otherwise with the backup. It downloads one
  // block or extent at a time, starting at the end, until one has an equal batch and no different batch.
  // Returns the offset from which the records differ, if they do.
  env::Task<StatusOr<std::optional<Offset>>> Search(bool in_chunks) {
    storage::ArchivedRange copy{backup.start_offset, backup.end_offset, backup.epochs};
    if (in_chunks) copy = {archived.start_offset, archived.end_offset(), archived.epochs};
    const Offset start = std::max(copy.start_offset, log.local_start);
    std::optional<Offset> reused;
    Offset end = EndOfPresumedHistory(log, copy);
    for (int blind = 0; start < end && blind < kMaxBlindComparisons;) {
      PieceComparer comparer{partition.local_log().pool(), {}, {end, std::nullopt}, start};
      env::Task<Status> comparison = in_chunks ? CompareBlock(comparer) : CompareExtent(comparer);
      const Status compared = co_await std::move(comparison);
      if (!compared.ok() && !IndicatesUnusableObject(compared)) co_return compared;
      if (!comparer.error.ok()) co_return Status(StatusCode::kInternal, comparer.error.message());
      DOHLE_CHECK(piece_start < end);
      if (compared.ok() && comparer.result.differs_at) {
        // A node starts a new leader epoch after a rollback. The two histories therefore diverge at the start
        // of the epoch that contains the differing batch.
        const auto epochs =
            storage::EpochsBetween(log.epochs, start, std::min(*comparer.result.differs_at + 1, end));
        reused = end = epochs.empty() ? start : epochs.back().start_offset;
      } else if (compared.ok() && comparer.result.matched) {
        break;
      } else {
        end = piece_start;
        ++blind;
      }
    }
    co_return reused;
  }

  // Prepares `comparer` for a piece that begins at `base`.
  env::Task<Status> BeginPiece(PieceComparer& comparer, Offset base) {
    comparer.next_archived = piece_start = base;
    auto open = [&](storage::Log& local, Offset) -> Status {
      DOHLE_ASSIGN_OR_RETURN(comparer.segments, ExportLastBatches(local, base, comparer.result.end));
      return OkStatus();
    };
    comparer.error = co_await partition.SearchLog(open, /*only_from_leader=*/false);
    co_return comparer.error.ok() ? OkStatus() : Status(StatusCode::kInternal, comparer.error.message());
  }

  // These two methods download the backup's extent, or the chunk's block, that holds the last offset below
  // `comparer.result.end`, and compare it with the log. They set `piece_start` to the first offset of that
  // extent or block.
  env::Task<Status> CompareExtent(PieceComparer& comparer) {
    const Offset last = comparer.result.end - 1;
    const auto extent = std::ranges::upper_bound(backup.extents, last, {}, &Extent::end_offset);
    piece_start = Offset(0);
    if (extent == backup.extents.end() || extent->base_offset > last) co_return OkStatus();
    DOHLE_CO_RETURN_IF_ERROR(co_await BeginPiece(comparer, extent->base_offset));
    if (extent->range.bytes == 0) co_return OkStatus();
    StoredObject object;
    object.ranges.push_back(extent->range);
    const ChunkVisitor visit = [&comparer](std::string_view piece) { return comparer.Add(piece); };
    const ObjectVerdict verdict = co_await CheckObject(store, object, /*full=*/true, &visit);
    co_return verdict.status;
  }

  env::Task<Status> CompareBlock(PieceComparer& comparer) {
    const Offset last = comparer.result.end - 1;
    const Chunk* chunk = archived.Find(last);
    piece_start = chunk == nullptr ? Offset(0) : chunk->base_offset;
    if (chunk == nullptr || chunk->record_bytes == 0 || chunk->footer_bytes == 0) co_return OkStatus();
    const PartitionId id{partition.topic_id(), partition.name().partition};
    const std::string key = ChunkKey(id, *chunk);
    DOHLE_CO_ASSIGN_OR_RETURN(const std::string encoded,
                              co_await store.Get(key, chunk->record_bytes, chunk->footer_bytes));
    DOHLE_CO_ASSIGN_OR_RETURN(const ChunkFooter footer, DecodeFooter(encoded, id, *chunk));
    if (footer.blocks.empty()) co_return OkStatus();
    const size_t index = std::min(footer.BlockOf(last), footer.blocks.size() - 1);
    const ChunkBlock previous = footer.Before(index);
    const ChunkBlock block = footer.blocks[index];
    DOHLE_CO_ASSIGN_OR_RETURN(
        const std::string bytes,
        co_await store.Get(key, previous.end_position, block.end_position - previous.end_position));
    if (!BlockIsIntact(bytes, previous, block)) co_return DataLossError("The object {} is damaged.", key);
    DOHLE_CO_RETURN_IF_ERROR(
        co_await BeginPiece(comparer, std::max(previous.end_offset, chunk->base_offset)));
    co_await comparer.Add(bytes);
    co_return OkStatus();
  }

  object_store::ObjectStore& store;
  replica::Partition& partition;
  const replica::ObservedLog& log;
  const ArchivedLog& archived;
  const BackupLog& backup;
  Offset piece_start{0};
};

}  // namespace

std::optional<Offset> ReusedObjects::InChunks(const ArchivedLog& archived, int64_t sequence) const {
  if (!chunks) return std::nullopt;
  const auto first = std::ranges::upper_bound(archived.chunks, *chunks, {}, &Chunk::end_offset);
  return first != archived.chunks.end() && first->sequence < sequence ? chunks : std::nullopt;
}

std::optional<Offset> ReusedObjects::InExtents(const BackupLog& backup, int64_t sequence) const {
  if (!extents) return std::nullopt;
  const auto first = std::ranges::upper_bound(backup.extents, *extents, {}, &Extent::end_offset);
  return first != backup.extents.end() && first->range.pack.sequence < sequence ? extents : std::nullopt;
}

env::Task<StatusOr<ReusedObjects>> FindReusedObjects(object_store::ObjectStore& store,
                                                     replica::Partition& partition,
                                                     const ArchivedLog& archived, const BackupLog& backup) {
  const StatusOr<replica::ObservedLog> log = co_await replica::ObserveLog(partition);
  if (!log.ok()) co_return Status(StatusCode::kInternal, log.status().message());
  ReuseSearch search{store, partition, *log, archived, backup};
  ReusedObjects reused;
  DOHLE_CO_ASSIGN_OR_RETURN(reused.chunks, co_await search.Search(/*in_chunks=*/true));
  DOHLE_CO_ASSIGN_OR_RETURN(reused.extents, co_await search.Search(/*in_chunks=*/false));
  co_return reused;
}

env::Task<StatusOr<ChunkComparison>> CompareWithReplica(WorkerContext& context, replica::Partition& partition,
                                                        const Chunk& chunk) {
  const StatusOr<replica::ObservedLog> log = co_await replica::ObserveLog(partition);
  if (!log.ok()) co_return Status(StatusCode::kInternal, log.status().message());
  const Offset end = std::min({chunk.end_offset, log->agreed_end, log->segments.back().base_offset});
  std::vector<storage::SegmentExport> segments;
  for (const replica::ObservedSegment& segment : log->segments) {
    const Offset from = std::max({segment.base_offset, chunk.base_offset, log->local_start});
    if (from >= std::min(segment.end_offset, end)) continue;
    StatusOr<storage::SegmentExport> exported =
        co_await replica::ExportSegment(partition, kNoLeaderEpoch, from, /*only_stable=*/false);
    // Leave a segment with known damage out of the comparison. The chunk is the intact copy that replaces it.
    if (absl::IsDataLoss(exported.status())) continue;
    if (!exported.ok()) co_return Status(StatusCode::kInternal, exported.status().message());
    segments.push_back(*std::move(exported));
  }
  const PartitionId id{partition.topic_id(), partition.name().partition};
  PieceComparer comparer{
      context.env.blocking_pool, std::move(segments), {end, std::nullopt}, chunk.base_offset};
  const StoredObject object{id, chunk};
  const ChunkVisitor visit = [&comparer](std::string_view piece) { return comparer.Add(piece); };
  const ObjectVerdict verdict =
      co_await context.checks.Run(CheckObject(context.store, object, /*full=*/true, &visit));
  if (verdict.unusable()) context.catalog.Suspect(object.id());
  // Return the comparison only if the whole chunk has matched its checksums. Otherwise a difference could
  // come from a damaged download.
  if (!verdict.status.ok()) co_return verdict.status;
  if (!comparer.error.ok()) co_return Status(StatusCode::kInternal, comparer.error.message());
  co_return comparer.result;
}

}  // namespace dohle::archive
