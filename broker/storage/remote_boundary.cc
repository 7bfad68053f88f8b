#include "broker/storage/remote_boundary.h"

#include <algorithm>

#include "broker/storage/producers/producer_replay.h"
#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::storage {

void RemoteBoundary::RecordArchived(const ArchivedRange& archived) {
  tier_.archived_end = kNoOffset;
  if (archived.start_offset >= archived.end_offset || archived.start_offset > offsets_.local_start()) return;
  // The first epochs are unknown only if several files were lost.
  const EpochStart first = epochs_.cache().entries().empty()
                               ? EpochStart{LeaderEpoch(INT32_MAX), offsets_.end()}
                               : epochs_.cache().entries().front();
  const std::vector<EpochStart> lost = EpochsBetween(archived.epochs, offsets_.start(), first.start_offset);
  if (!lost.empty() && lost.back().epoch <= first.epoch && first.start_offset <= archived.end_offset)
    epochs_.Replace(JoinEpochs(lost, first.start_offset, epochs_.cache()));
  tier_.archived_end = AgreedEnd(archived, epochs_.cache().entries(), offsets_.start(), offsets_.end());
  tier_.archived_timestamp_ms = archived.max_timestamp_ms;
  if (tier_.archived_end.value_or(kNoOffset) >= offsets_.local_start())
    tier_.remote_timestamp_ms = std::min(tier_.remote_timestamp_ms, archived.max_timestamp_ms);
}

StatusOr<RemotePrefix> RemoteBoundary::PrefixBelow(Offset offset) {
  RemotePrefix prefix{offsets_.start(), offset};
  if (prefix.empty()) return prefix;
  if (offset <= tier_.archived_end.value_or(kNoOffset)) prefix.max_timestamp_ms = tier_.archived_timestamp_ms;
  if (offset == offsets_.local_start()) prefix.max_timestamp_ms = tier_.remote_timestamp_ms;
  prefix.epochs = EpochsBetween(epochs_.cache().entries(), offsets_.start(), offset);
  DOHLE_ASSIGN_OR_RETURN(prefix.producer_snapshot, ProducerSnapshotAt(segments_, offset, snapshots_));
  return prefix;
}

Status RemoteBoundary::StorePrefix(const RemotePrefix& prefix) {
  DOHLE_RETURN_IF_ERROR(directory_.MarkFirstSegment({prefix.start_offset, /*tiered=*/true}));
  DOHLE_RETURN_IF_ERROR(directory_.file_system().WriteFileAtomically(directory_.PathOf(kRemotePrefixFile),
                                                                     EncodeRemotePrefix(prefix)));
  tier_.remote_timestamp_ms = prefix.max_timestamp_ms;
  return snapshots_.Store(prefix.end_offset, prefix.producer_snapshot);
}

Status RemoteBoundary::UpdateStoredPrefix() {
  DOHLE_ASSIGN_OR_RETURN(const RemotePrefix prefix, PrefixBelow(offsets_.local_start()));
  if (!prefix.empty()) return StorePrefix(prefix);
  directory_.MarkFirstSegment(segments_.at(0).base_offset());
  DOHLE_RETURN_IF_ERROR(directory_.file_system().Remove(directory_.PathOf(kRemotePrefixFile)));
  return directory_.MarkFirstSegment({segments_.at(0).base_offset(), /*tiered=*/false});
}

Status RemoteBoundary::DropSegmentsBelow(Offset offset) {
  const Offset end = segments_.at(segments_.IndexOf(offset)).base_offset();
  if (end <= offsets_.local_start()) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const RemotePrefix prefix, PrefixBelow(end));
  // A crash can make each of these segments the first one, which needs a durable snapshot.
  for (size_t i = 1; i <= segments_.IndexOf(end); ++i) {
    const SegmentPlace& place = segments_.at(i).place();
    DOHLE_ASSIGN_OR_RETURN(const std::string snapshot,
                           ProducerSnapshotAt(segments_, place.base_offset, snapshots_));
    DOHLE_RETURN_IF_ERROR(snapshots_.Store(place.base_offset, snapshot));
    if (snapshot.empty() || place.base_offset < offsets_.recovery_point()) continue;
    DOHLE_ASSIGN_OR_RETURN(const auto file, directory_.file_system().Open(place.Path(kSnapshotSuffix),
                                                                          env::OpenMode::kReadWrite));
    DOHLE_RETURN_IF_ERROR(file->Sync());
  }
  DOHLE_RETURN_IF_ERROR(StorePrefix(prefix));
  log::Info("storage", "Dropping the local segments of {} below offset {}, which are in the object store.",
            ToString(directory_.partition()), end.value());
  while (segments_.at(0).base_offset() < end) {
    DOHLE_RETURN_IF_ERROR(segments_.Delete(0));
    const Offset first = segments_.at(0).base_offset();
    offsets_.SetStarts(offsets_.start(), std::max(first, offsets_.local_start()));
    segments_.ClearUndecided(Offset(0), first + 1);
  }
  // The recovery point must not pass unsynced segments that a power failure could bring back.
  if (offsets_.recovery_point() < end) DOHLE_RETURN_IF_ERROR(directory_.Sync());
  offsets_.OnFlush(end, 0);
  return snapshots_.RemoveBelow(end);
}

Status RemoteBoundary::Prepend(const Segment& copy, std::string_view producer_snapshot, int64_t now_ms) {
  const Offset base = copy.base_offset();
  DOHLE_CHECK(offsets_.start() < offsets_.local_start() && base < offsets_.local_start() &&
              !copy.has_unsynced_files());
  DOHLE_RETURN_IF_ERROR(snapshots_.Store(base, producer_snapshot));
  // The log file comes last, because a start removes indexes that have no log file.
  const SegmentPlace place = directory_.PlaceOf(base);
  for (const std::string_view suffix :
       {kTransactionIndexSuffix, kIndexSuffix, kTimeIndexSuffix, kLogSuffix}) {
    if (suffix != kTransactionIndexSuffix || copy.maybe_has_transaction_index())
      DOHLE_RETURN_IF_ERROR(directory_.file_system().Rename(copy.place().Path(suffix), place.Path(suffix)));
  }
  Status opened = directory_.Sync();
  if (opened.ok()) opened = segments_.Open(base, copy.maybe_has_transaction_index(), now_ms);
  if (!opened.ok()) {
    place.RemoveFiles();
    return opened;
  }
  offsets_.SetStarts(offsets_.start(), std::max(base, offsets_.start()));
  segments_.recent().Clear();
  segments_.at(0).set_first_batch_crc(copy.Inventory().first_batch_crc);
  // Without the digest, the next start verifies the index against the batches.
  (void)segments_.at(0).LoadTransactionIndexDigest();
  return UpdateStoredPrefix();
}

}  // namespace dohle::storage
