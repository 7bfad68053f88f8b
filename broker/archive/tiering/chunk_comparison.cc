#include "broker/archive/tiering/chunk_comparison.h"

#include <algorithm>

#include "broker/archive/chunk/chunk_writer.h"
#include "broker/archive/chunk/object_check.h"
#include "broker/archive/tiering/partition_worker.h"
#include "broker/storage/segment/batch_header.h"
#include "lib/base/check.h"

namespace dohle::archive {
namespace {

// Compaction removes records or adds a delete horizon. A repair writes empty batches and markers.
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
    if (!result.differs_at && error.ok()) co_await replica::OnIoThread(context.env.blocking_pool, compare);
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
      // An implausible header ends the comparison, and the download is going to fail its checksum.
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
        // No checksum covers a base offset, so damage can move a batch into a gap that compaction has left.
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

  WorkerContext& context;
  std::vector<storage::SegmentExport> segments;
  ChunkComparison result;
  Offset next_archived;  // The end of the last parsed batch.
  Status error;
  size_t next_segment = 0;
  std::string header_bytes;   // The start of a header that continues in the next piece.
  uint64_t payload_left = 0;  // The number of bytes before the next header.
};

}  // namespace

env::Task<StatusOr<ChunkComparison>> CompareWithSegments(WorkerContext& context, PartitionId id,
                                                         const Chunk& chunk,
                                                         std::vector<storage::SegmentExport> segments,
                                                         Offset end) {
  DOHLE_CHECK(end <= chunk.end_offset);
  PieceComparer comparer{
      context, std::move(segments), {end, std::nullopt}, chunk.base_offset, OkStatus(), 0, "", 0};
  const StoredObject object{id, chunk};
  const ChunkVisitor visit = [&comparer](std::string_view piece) { return comparer.Add(piece); };
  const ObjectVerdict verdict =
      co_await context.checks.Run(CheckObject(context.store, object, /*full=*/true, &visit));
  if (verdict.unusable()) context.catalog.Suspect(object.id());
  // A difference counts only now that the checksum has confirmed the compared bytes.
  if (!verdict.status.ok()) co_return verdict.status;
  if (!comparer.error.ok()) co_return Status(StatusCode::kInternal, comparer.error.message());
  co_return comparer.result;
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
    // The chunk is the repair for a segment with known damage.
    if (absl::IsDataLoss(exported.status())) continue;
    if (!exported.ok()) co_return Status(StatusCode::kInternal, exported.status().message());
    segments.push_back(*std::move(exported));
  }
  const PartitionId id{partition.topic_id(), partition.name().partition};
  co_return co_await CompareWithSegments(context, id, chunk, std::move(segments), end);
}

}  // namespace dohle::archive
