#include "broker/storage/producer_replay.h"

#include "broker/storage/batch_checks.h"
#include "broker/storage/batch_scanner.h"

namespace dohle::storage {
namespace {

Status ReplaySegment(Segment& segment, Offset end_offset, ProducerStates& states,
                     std::vector<Offset>& suspects) {
  DOHLE_RETURN_IF_ERROR(segment.TruncateAbortedTransactions(states.end_offset()));
  const auto first = segment.Find(states.end_offset());
  if (!first.ok() && !IndicatesDamage(first.status())) return first.status();
  if (first.ok() && !first->has_value()) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment.file());
  std::optional<BatchScanner> scanner(std::in_place, *file, first.ok() ? (*first)->position : 0,
                                      segment.size());
  while (true) {
    const StatusOr<bool> more = scanner->Next();
    if (IndicatesDamage(more.status())) {
      // One damaged batch must not make the whole log unavailable.
      suspects.push_back(std::max(states.end_offset(), segment.base_offset()));
      DOHLE_ASSIGN_OR_RETURN(
          const auto intact,
          FindIntactBatch(*file, scanner->position() + 1, segment.size(), states.end_offset(), end_offset));
      if (!intact) return OkStatus();
      scanner.emplace(*file, *intact, segment.size());
      continue;
    }
    if (!more.ok()) return more.status();
    const BatchHeader& header = scanner->header();
    if (!*more || header.base_offset >= end_offset) return OkStatus();
    if (header.last_offset() < states.end_offset()) continue;
    std::optional<EndTransactionMarker> marker;
    if (header.control() && header.has_producer()) {
      std::string batch(static_cast<size_t>(std::min<int64_t>(header.size(), 4096)), '\0');
      DOHLE_RETURN_IF_ERROR(file->ReadAt(scanner->position(), batch.data(), batch.size()).status());
      marker = ParseEndTransactionMarker(batch);
    }
    if (const auto aborted = states.Apply(header, marker))
      DOHLE_RETURN_IF_ERROR(segment.AddAbortedTransaction(*aborted));
  }
}

}  // namespace

Status ReplayProducers(const SegmentList& segments, const LogOffsets& offsets, int64_t now_ms,
                       int64_t expiration_ms, ProducerSnapshotFiles& snapshots, ProducerStates& states,
                       std::vector<Offset>& suspects) {
  DOHLE_RETURN_IF_ERROR(snapshots.LoadLatest(offsets.start(), offsets.end(), states));
  DOHLE_CHECK(offsets.start() <= states.end_offset() && states.end_offset() <= offsets.end());
  states.RemoveExpired(now_ms, expiration_ms);
  for (size_t i = segments.IndexOf(states.end_offset()); i < segments.size(); ++i) {
    Segment& segment = segments.at(i);
    if (segment.base_offset() >= offsets.end() || states.end_offset() >= offsets.end()) break;
    DOHLE_RETURN_IF_ERROR(ReplaySegment(segment, offsets.end(), states, suspects));
    // Flushes do not return to old segments, so a rebuilt transaction index is synced here.
    DOHLE_RETURN_IF_ERROR(segment.SyncWrittenFiles());
    if (!segments.is_active(i)) segment.CloseFiles();
  }
  // The loop does not reach the active segment if the snapshot is at the log end. Its index may still list markers
  // that a crash has removed from the log.
  DOHLE_RETURN_IF_ERROR(segments.active().TruncateAbortedTransactions(offsets.end()));
  states.set_end_offset(offsets.end());
  return snapshots.RemoveStrays(segments);
}

}  // namespace dohle::storage
