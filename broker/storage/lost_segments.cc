#include "broker/storage/lost_segments.h"

#include <algorithm>
#include <array>

#include "broker/storage/files/damage.h"
#include "broker/storage/segment/batch_scanner.h"

namespace dohle::storage {

Offset ConfirmedLogStart(const LogStartEvidence& evidence) {
  if (evidence.remote_prefix) {
    std::array sources = {evidence.checkpoint, evidence.manifest, evidence.first_epoch, evidence.marker,
                          *evidence.remote_prefix};
    std::ranges::sort(sources);
    return sources[sources.size() - 2];
  }
  // The checkpoint has an entry only if that is above the first segment, so the two form one statement.
  std::array votes = {std::max(evidence.checkpoint, evidence.first_segment), evidence.manifest,
                      evidence.first_epoch};
  std::ranges::sort(votes);
  return std::max(votes[1], std::min(evidence.marker, evidence.first_segment));
}

StatusOr<Offset> ScanNextOffset(Segment& segment) {
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, segment.FileToRead());
  BatchScanner scanner(*file, 0, segment.size());
  for (Offset next = segment.base_offset();; next = scanner.header().next_offset()) {
    const StatusOr<bool> more = scanner.Next();
    if (!more.ok() && !IndicatesDamage(more.status())) return more.status();
    if (!more.ok() || !*more || scanner.header().base_offset < next) return next;
  }
}

StatusOr<std::optional<Offset>> FindLostTail(Segment& segment, Offset end, bool gap_is_loss) {
  const StatusOr<Offset> indexed_end = segment.ReadNextOffset();
  if (!indexed_end.ok() && !IndicatesDamage(indexed_end.status())) return indexed_end.status();
  if (indexed_end.ok() && *indexed_end >= end) return std::nullopt;
  DOHLE_RETURN_IF_ERROR(segment.EnsureIndexesLoaded());
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset newest, segment.index().LastTimestampBelow(end));
  Offset last_indexed = newest.timestamp_ms >= 0 ? newest.offset : kNoOffset;
  const auto note_marker = [&](const AbortedTransactionEntry& entry) {
    if (entry.last_offset < end) last_indexed = std::max(last_indexed, entry.last_offset);
    return true;
  };
  const Status visited = VisitTransactionIndex(segment.place(), last_indexed, true, note_marker).status();
  if (!visited.ok() && !IndicatesDamage(visited)) return visited;
  const auto lost_after = [&](Offset next) {
    return gap_is_loss || !indexed_end.ok() || last_indexed >= next;
  };
  if (!lost_after(indexed_end.value_or(end))) return std::nullopt;
  // The offset index of a shortened segment points beyond its end.
  DOHLE_ASSIGN_OR_RETURN(const Offset next, ScanNextOffset(segment));
  return next < end && lost_after(next) ? std::optional(next) : std::nullopt;
}

StatusOr<uint32_t> ReadFirstBatchCrc(const SegmentPlace& place) {
  const auto file = place.file_system->Open(place.Path(kLogSuffix), env::OpenMode::kReadOnly);
  if (absl::IsNotFound(file.status())) return 0;
  if (!file.ok()) return file.status();
  char header[kBatchHeaderBytes] = {};
  DOHLE_RETURN_IF_ERROR((*file)->ReadAt(0, header, sizeof(header)).status());
  return kafka::RecordBatchView(std::string_view(header, sizeof(header))).crc();
}

}  // namespace dohle::storage
