#include "broker/storage/log_loader.h"

#include <algorithm>

#include "broker/storage/old_messages.h"
#include "broker/storage/partition_listing.h"
#include "broker/storage/producer_replay.h"
#include "broker/storage/segment_recovery.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

// Calls CheckNoOldMessages() for the whole segment at `place`.
Status CheckSegmentHasNoOldMessages(const SegmentPlace& place) {
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                         place.file_system->Open(place.Path(kLogSuffix), env::OpenMode::kReadOnly));
  return CheckNoOldMessages(*file, place, 0, UINT64_MAX);
}

// Builds the parts of one log. Load() shows the order of the steps.
class LogLoader {
 public:
  explicit LogLoader(const LogOpenOptions& options) : options_(options) {}
  StatusOr<LogState> Load();

 private:
  Status OpenSegments(const PartitionListing& listing);
  Status RestoreMissingSegments(std::set<Offset> lost);
  Status AddToDamageCheckpoint(const Damage& damage);
  Status LoadDamageCheckpoint();
  StatusOr<RecoveredSegment> Recover(size_t i, Offset trusted,
                                     absl::FunctionRef<void(const BatchHeader&)> on_batch);
  Offset SyncedEnd(size_t i) const;
  Status RecoverTail();
  StatusOr<Offset> ReadLogEnd();
  StatusOr<Offset> FindLogEnd(ProducerSnapshotFiles& snapshots);

  LogOpenOptions options_;
  std::unique_ptr<PartitionDirectory> directory_ =
      std::make_unique<PartitionDirectory>(*options_.file_system, options_.partition, options_.directory);
  SegmentList segments_{*directory_};
  LeaderEpochStore epochs_{*directory_};
  LoadFindings findings_;
  uint64_t scanned_bytes_ = 0;
  // The first transaction marker that the recovery has found in the part of the log that was not synced.
  std::optional<Offset> first_unsynced_marker_;
  bool truncated_ = false;  // True if recovery has removed records.
};

StatusOr<LogState> LogLoader::Load() {
  const Status epochs_read = epochs_.Load();
  if (!epochs_read.ok() && !IndicatesDamage(epochs_read)) return epochs_read;
  const bool epochs_missing =
      options_.has_checkpoints && epochs_.cache().entries().empty() && options_.recovery_point > Offset(0);

  DOHLE_ASSIGN_OR_RETURN(const PartitionListing listing, CleanUpAndList(*directory_));
  const std::set<Offset> snapshot_offsets = listing.OffsetsOf(kSnapshotSuffix);
  ProducerSnapshotFiles snapshots(*directory_, {snapshot_offsets.begin(), snapshot_offsets.end()});
  DOHLE_RETURN_IF_ERROR(OpenSegments(listing));
  if (!options_.clean_shutdown) DOHLE_RETURN_IF_ERROR(RecoverTail());
  DOHLE_ASSIGN_OR_RETURN(const Offset end, FindLogEnd(snapshots));
  findings_.lost_flushed_records = options_.has_checkpoints && end < options_.recovery_point;
  const LogOffsets offsets(std::max(options_.log_start_offset, segments_.at(0).base_offset()), end,
                           options_.clean_shutdown ? end : std::min(options_.recovery_point, end),
                           scanned_bytes_);

  // Apache Kafka leaves an empty checkpoint file next to a log that has no records, which is no damage.
  if (!epochs_read.ok() && end > offsets.start())
    log::Warning("storage",
                 "Rebuilding the leader epochs from the batches, because their checkpoint is corrupt: {}",
                 Message(epochs_read));
  if (!epochs_read.ok() || epochs_missing) {
    DOHLE_ASSIGN_OR_RETURN(LeaderEpochCache scanned, ScanLeaderEpochs(segments_));
    epochs_.Replace(std::move(scanned));
  }
  if (!options_.clean_shutdown) {
    // It is unknown which directory entries the previous process has synced, so the next flush syncs them
    // all.
    directory_->MarkCreated();
    if (!epochs_.cache().entries().empty()) epochs_.AssumeUnsynced();
  }
  epochs_.Truncate(offsets.start(), end);

  // A snapshot beyond the log end shows that records were lost, even if the log ends at a batch boundary.
  if (snapshots.latest() > end) truncated_ = true;
  // After a power failure, a snapshot may have survived although the transaction index lacks the entries of
  // earlier markers. Without that snapshot, the replay rebuilds them.
  if (first_unsynced_marker_) DOHLE_RETURN_IF_ERROR(snapshots.RemoveAbove(*first_unsynced_marker_));
  ProducerStates producers;
  producers.set_end_offset(end);
  // A clean shutdown writes a snapshot for every log with records. If it is missing, the log is replayed.
  if (!options_.clean_shutdown || snapshots.latest() || segments_.bytes() > 0) {
    DOHLE_RETURN_IF_ERROR(ReplayProducers(segments_, offsets, options_.now_ms,
                                          options_.config->producer_id_expiration_ms, snapshots, producers,
                                          findings_.suspects));
  }
  if (listing.has_damage_checkpoint) DOHLE_RETURN_IF_ERROR(LoadDamageCheckpoint());
  epochs_.CloseFile();  // Keeping the files of thousands of logs open could exhaust the descriptors.
  // The removal of files that describe lost records must be durable. Otherwise, a power failure could restore
  // them after the log has reused those offsets.
  if (truncated_) DOHLE_RETURN_IF_ERROR(directory_->Sync());
  return LogState{std::move(directory_), std::move(segments_), std::move(epochs_),
                  std::move(snapshots),  std::move(producers), offsets,
                  std::move(findings_)};
}

Status LogLoader::OpenSegments(const PartitionListing& listing) {
  const std::set<Offset> with_transactions = listing.OffsetsOf(kTransactionIndexSuffix);
  for (const Offset base : listing.OffsetsOf(kLogSuffix))
    DOHLE_RETURN_IF_ERROR(segments_.Open(base, with_transactions.contains(base), options_.now_ms));
  if (options_.has_checkpoints && !listing.removal_interrupted && !segments_.empty())
    DOHLE_RETURN_IF_ERROR(RestoreMissingSegments(listing.OffsetsOf(kIndexSuffix)));
  for (const ListedFile& file : listing.files) {
    const bool is_index = file.suffix == kIndexSuffix || file.suffix == kTimeIndexSuffix ||
                          file.suffix == kTransactionIndexSuffix;
    if (is_index && !segments_.HasBase(file.base_offset))
      DOHLE_RETURN_IF_ERROR(options_.file_system->Remove(directory_->PathOf(file.name)));
  }
  return OkStatus();
}

// Puts an empty segment in the place of each one that has disappeared, so that a repair can fill it. Without
// this, the loss of the first segment would raise the log start offset, and followers would delete their
// copies. `lost` initially contains the base offsets of all offset indexes.
Status LogLoader::RestoreMissingSegments(std::set<Offset> lost) {
  std::erase_if(lost, [this](Offset base) { return segments_.HasBase(base); });
  // The first leader epoch starts at the log start offset, which reveals a first segment that left no index.
  if (!epochs_.cache().entries().empty()) {
    const Offset start = std::max(epochs_.cache().entries().front().start_offset, options_.log_start_offset);
    if (start < segments_.at(0).base_offset() && (lost.empty() || start < *lost.begin())) lost.insert(start);
  }
  for (const Offset base : lost) {
    if (base >= std::min(options_.recovery_point, segments_.active().base_offset())) break;
    const bool is_first = base < segments_.at(0).base_offset();
    const size_t next = is_first ? 0 : segments_.IndexOf(base) + 1;
    const Offset end = segments_.at(next).base_offset();
    DOHLE_CHECK(base < end);
    if (end <= options_.log_start_offset) continue;
    if (!is_first) {
      // The index may be left over from a segment that compaction has merged into the previous one.
      const StatusOr<Offset> previous_end = segments_.at(next - 1).ReadNextOffset();
      segments_.at(next - 1).CloseFiles();
      if (!previous_end.ok() || *previous_end > base) continue;
    }
    // The empty segment hides the loss from the next start, so the loss is recorded first.
    const Damage damage{Damage::Kind::kMissing, std::max(base, options_.log_start_offset), end};
    DOHLE_RETURN_IF_ERROR(AddToDamageCheckpoint(damage));
    DOHLE_RETURN_IF_ERROR(segments_.Create(base, options_.now_ms));
    DOHLE_CHECK(segments_.at(next).base_offset() == base);
    segments_.at(next).set_maybe_has_transaction_index(true);
    findings_.missing.push_back(damage);
  }
  return OkStatus();
}

// A full disk must not keep the log offline, so only a device failure is an error. The repairer writes the
// checkpoint again later.
Status LogLoader::AddToDamageCheckpoint(const Damage& damage) {
  std::vector<Damage> all = ReadDamageCheckpoint(*options_.file_system, options_.directory);
  if (std::ranges::find(all, damage) == all.end()) all.push_back(damage);
  Status saved = WriteDamageCheckpoint(*options_.file_system, options_.directory, all);
  if (saved.ok() || env::IsDeviceFailure(saved)) return saved;
  log::Warning("storage", "The damage checkpoint of {} was not updated: {}", ToString(options_.partition),
               Message(saved));
  return OkStatus();
}

// The files may have been restored since the checkpoint was written, so every entry is checked again.
Status LogLoader::LoadDamageCheckpoint() {
  findings_.has_damage_checkpoint = true;
  for (const Damage& damage : ReadDamageCheckpoint(*options_.file_system, options_.directory)) {
    findings_.suspects.push_back(damage.first_offset);
    findings_.checkpointed.push_back(damage);
    if (damage.kind != Damage::Kind::kMissing) continue;
    // A verification would mistake the gap for the result of compaction.
    const auto found = segments_.at(segments_.IndexOf(damage.first_offset)).Find(damage.first_offset);
    if (!found.ok() && !IndicatesDamage(found.status())) return found.status();
    if (found.ok() && !found->has_value()) findings_.missing.push_back(damage);
  }
  return OkStatus();
}

// Returns the offset below which the records of segment `i` are known to have reached the disk.
Offset LogLoader::SyncedEnd(size_t i) const {
  if (!options_.has_checkpoints) return Offset(0);
  return std::min(options_.recovery_point, segments_.EndOf(i, options_.recovery_point));
}

StatusOr<RecoveredSegment> LogLoader::Recover(size_t i, Offset trusted,
                                              absl::FunctionRef<void(const BatchHeader&)> on_batch) {
  auto result =
      RecoverSegment(segments_.at(i), trusted, SyncedEnd(i), options_.config->index_interval_bytes, on_batch);
  if (result.ok() && result->damaged_offset) findings_.suspects.push_back(*result->damaged_offset);
  return result;
}

Status LogLoader::RecoverTail() {
  const bool epochs_loaded = !epochs_.cache().entries().empty();
  for (size_t i = segments_.FirstToFlush(options_.recovery_point); i < segments_.size(); ++i) {
    const auto on_batch = [&](const BatchHeader& header) {
      // The checkpoint already covers synced batches, whose epoch field may be damaged.
      if (!epochs_loaded || header.base_offset >= SyncedEnd(i)) epochs_.OnBatch(header);
      if (header.control() && header.transactional() && header.base_offset >= SyncedEnd(i) &&
          !first_unsynced_marker_)
        first_unsynced_marker_ = header.base_offset;
    };
    DOHLE_ASSIGN_OR_RETURN(const RecoveredSegment result, Recover(i, options_.recovery_point, on_batch));
    scanned_bytes_ += result.scanned_bytes;
    const Offset next_base = segments_.EndOf(i, result.next_offset);
    // A crash can lose the tail of a segment without leaving a torn batch. The only sign is then a gap before
    // the next segment. A gap below the recovery point is no loss, because those records were synced. It
    // comes from compaction, either here or on the leader. A gap above the recovery point is accepted only if
    // the cleaner checkpoint shows that compaction got that far. Kafka attributes every gap to compaction.
    const bool hole =
        next_base > std::max(result.next_offset, options_.recovery_point) && !options_.was_cleaned;
    const bool lost_tail = next_base < result.next_offset || hole;
    if (result.truncated_bytes == 0 && !lost_tail) continue;
    if (!segments_.is_active(i) && next_base == SyncedEnd(i) && result.next_offset < next_base) {
      // The whole segment was synced, so its end was damaged later and the following segments are valid.
      findings_.missing.push_back({Damage::Kind::kMissing, result.next_offset, next_base});
      continue;
    }
    for (size_t later = i + 1; later < segments_.size(); ++later)
      DOHLE_RETURN_IF_ERROR(CheckSegmentHasNoOldMessages(segments_.at(later).place()));
    truncated_ = true;
    while (segments_.size() > i + 1) {
      log::Warning(
          "storage",
          "Removing the segment at offset {1} of {0} because it does not continue the previous segment.",
          ToString(options_.partition), segments_.active().base_offset().value());
      DOHLE_RETURN_IF_ERROR(segments_.Delete(segments_.size() - 1));
    }
  }
  if (scanned_bytes_ > 0)
    log::Debug("storage", "Recovered {} by scanning {} bytes.", ToString(options_.partition), scanned_bytes_);
  return OkStatus();
}

// Returns the offset after the last batch of the active segment.
StatusOr<Offset> LogLoader::ReadLogEnd() {
  Segment& active = segments_.active();
  StatusOr<Offset> end = active.ReadNextOffset();
  const bool end_is_known = options_.has_checkpoints && options_.clean_shutdown;
  if (absl::IsDataLoss(end.status()) || (end.ok() && *end < active.base_offset()) ||
      (end_is_known && end.ok() && *end != options_.recovery_point)) {
    // The shutdown was clean, so the tail or its index was damaged afterwards.
    DOHLE_RETURN_IF_ERROR(
        Recover(segments_.size() - 1, active.base_offset(), [](const BatchHeader&) {}).status());
    end = active.ReadNextOffset();
  }
  if (!end.ok()) return end;
  if (*end < active.base_offset())
    return MakeStatus(StatusCode::kDataLoss, "{} ends below its base offset",
                      active.place().Path(kLogSuffix));
  if (end_is_known && *end == options_.recovery_point && *end < options_.log_start_offset) {
    log::Warning("storage",
                 "Ignoring the checkpointed log start offset {} of {}, because the log ends at {}.",
                 options_.log_start_offset.value(), ToString(options_.partition), end->value());
    options_.log_start_offset = Offset(0);
  }
  return end;
}

// Returns the log end offset. If there are no segments, or if they end below the log start offset, it starts
// an empty log there.
StatusOr<Offset> LogLoader::FindLogEnd(ProducerSnapshotFiles& snapshots) {
  if (!segments_.empty()) {
    DOHLE_ASSIGN_OR_RETURN(const Offset end, ReadLogEnd());
    if (end >= options_.log_start_offset) return end;
    log::Warning("storage",
                 "The log of {} ends at offset {}, which is below its log start offset {}. Starting an empty "
                 "log at the log start offset.",
                 ToString(options_.partition), end.value(), options_.log_start_offset.value());
    DOHLE_RETURN_IF_ERROR(segments_.DeleteAllAfter(0));
    epochs_.Replace({});
    epochs_.TrySave();
    DOHLE_RETURN_IF_ERROR(snapshots.RemoveAll());
  }
  DOHLE_CHECK(segments_.empty());
  DOHLE_RETURN_IF_ERROR(segments_.Create(options_.log_start_offset, options_.now_ms));
  directory_->MarkCreated();
  return options_.log_start_offset;
}

}  // namespace

StatusOr<LogState> LoadLog(const LogOpenOptions& options) {
  StatusOr<LogState> state = LogLoader(options).Load();
  if (!IndicatesDamage(state.status())) return state;
  // The broker may delete a corrupt log, so a log with old messages must not be reported as corrupt.
  const PartitionDirectory directory(*options.file_system, options.partition, options.directory);
  DOHLE_ASSIGN_OR_RETURN(const auto entries, options.file_system->List(options.directory));
  for (const env::DirectoryEntry& entry : entries) {
    const auto name = ParseSegmentFileName(entry.name);
    if (!name || entry.is_directory || (name->suffix != kLogSuffix && name->suffix != ".log.swap")) continue;
    const Status checked = CheckSegmentHasNoOldMessages(
        directory.PlaceOf(name->base_offset, name->suffix == kLogSuffix ? std::string_view() : kSwapSuffix));
    if (!checked.ok() && !IndicatesDamage(checked)) return checked;
  }
  return state;
}

}  // namespace dohle::storage
