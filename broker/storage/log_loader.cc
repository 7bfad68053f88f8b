#include "broker/storage/log_loader.h"

#include <algorithm>

#include "broker/storage/lost_segments.h"
#include "broker/storage/old_messages.h"
#include "broker/storage/partition_listing.h"
#include "broker/storage/producers/producer_replay.h"
#include "broker/storage/segment/leader_epoch_scan.h"
#include "broker/storage/segment_recovery.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

// A log that shows no trace of transactions is searched for abort markers only up to this size. Otherwise, the
// first start on a directory of Apache Kafka would read all its records.
constexpr uint64_t kMaxBytesSearchedWithoutTrace = 4 << 20;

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
  StatusOr<bool> EndsAt(Offset offset);
  StatusOr<Offset> FindDroppedEnd(const PartitionListing& listing);
  Status ConfirmLogStart(const PartitionListing& listing, bool has_dropped);
  bool MayHaveBeenCompactedSinceManifest(const PartitionListing& listing) const;
  Status RestoreMissingSegments(const PartitionListing& listing);
  Status FindLostRecords(const PartitionListing& listing);
  Status RecordLoss(Offset first, Offset end);
  Status LoadEpochs(const LogOffsets& offsets, const Status& checkpoint_read);
  StatusOr<bool> ConfirmTransactionIndex(size_t i, Offset log_end);
  StatusOr<ProducerStates> LoadProducers(const LogOffsets& offsets, ProducerSnapshotFiles& snapshots);
  const SegmentInventory* InventoryOf(const Segment& segment) const {
    return manifest_ == nullptr ? nullptr : manifest_->inventory.Find(segment.base_offset());
  }
  // Returns true if the log is or was compacted.
  bool MayHaveGaps() const {
    return options_.config->cleanup_compact || options_.cleaned_to ||
           (manifest_ != nullptr && manifest_->cleaned_to);
  }
  // Returns true if the manifest was written together with the recovery point checkpoint or later.
  bool manifest_is_current() const {
    return manifest_ != nullptr && manifest_->recovery_point == options_.recovery_point;
  }
  Status AddToDamageCheckpoint(const Damage& damage);
  Status LoadDamageCheckpoint();
  StatusOr<RecoveredSegment> Recover(size_t i, Offset trusted,
                                     absl::FunctionRef<void(const BatchHeader&)> on_batch);
  Offset SyncedEnd(size_t i) const;
  Status RecoverTail();
  StatusOr<Offset> ReadLogEnd();
  StatusOr<Offset> FindLogEnd(ProducerSnapshotFiles& snapshots);
  Status LoadCompactionState(const PartitionListing& listing, LogState& state) const;

  LogOpenOptions options_;  // OpenSegments() replaces its log start offset with the local start offset.
  const PartitionCheckpoint* const manifest_ = options_.manifest;
  std::unique_ptr<PartitionDirectory> directory_ =
      std::make_unique<PartitionDirectory>(*options_.file_system, options_.partition, options_.directory);
  SegmentList segments_{*directory_};
  LeaderEpochStore epochs_{*directory_};
  RecoverySetAside set_aside_{*directory_};
  EpochCollector unsynced_epochs_;
  LoadFindings findings_;
  RemotePrefix stored_prefix_;          // It is empty if its file is missing or damaged.
  std::optional<Offset> remote_start_;  // The log start offset, if the log has remote records.
  uint64_t scanned_bytes_ = 0;
  // The first transaction marker that the recovery has found in the part of the log that was not synced.
  std::optional<Offset> first_unsynced_marker_;
  bool truncated_ = false;  // True if recovery has removed records.
};

StatusOr<LogState> LogLoader::Load() {
  const Status epochs_read = epochs_.Load();
  if (!epochs_read.ok() && !IndicatesDamage(epochs_read)) return epochs_read;

  DOHLE_ASSIGN_OR_RETURN(const PartitionListing listing, CleanUpAndList(*directory_));
  const std::set<Offset> snapshot_offsets = listing.OffsetsOf(kSnapshotSuffix);
  ProducerSnapshotFiles snapshots(*directory_, {snapshot_offsets.begin(), snapshot_offsets.end()});
  DOHLE_RETURN_IF_ERROR(OpenSegments(listing));
  if (!options_.clean_shutdown) DOHLE_RETURN_IF_ERROR(RecoverTail());
  DOHLE_ASSIGN_OR_RETURN(const Offset end, FindLogEnd(snapshots));
  if (options_.has_checkpoints && end < options_.recovery_point) findings_.lost_flushed_records = true;
  directory_->MarkFirstSegment(remote_start_.value_or(segments_.at(0).base_offset()));
  if (listing.has_damage_checkpoint) DOHLE_RETURN_IF_ERROR(LoadDamageCheckpoint());
  LogOffsets offsets(std::max(options_.log_start_offset, segments_.at(0).base_offset()), end,
                     options_.clean_shutdown ? end : std::min(options_.recovery_point, end), scanned_bytes_);
  if (remote_start_) offsets.SetStarts(*remote_start_, offsets.local_start());

  DOHLE_RETURN_IF_ERROR(LoadEpochs(offsets, epochs_read));
  if (!options_.clean_shutdown) {
    // It is unknown which directory entries the previous process has synced, so the next flush syncs them
    // all.
    directory_->MarkCreated();
    if (!epochs_.cache().entries().empty()) epochs_.AssumeUnsynced();
  }
  epochs_.Truncate(offsets.start(), end);

  // A snapshot beyond the log end shows that records were lost, even if the log ends at a batch boundary.
  if (snapshots.latest() > end) truncated_ = true;
  DOHLE_ASSIGN_OR_RETURN(ProducerStates producers, LoadProducers(offsets, snapshots));
  epochs_.CloseFile();  // Keeping the files of thousands of logs open could exhaust the descriptors.
  // The removal of files that describe lost records must be durable. Otherwise, a power failure could restore
  // them after the log has reused those offsets.
  if (truncated_) DOHLE_RETURN_IF_ERROR(directory_->Sync());
  const int64_t remote_timestamp_ms =
      stored_prefix_.end_offset >= offsets.local_start() ? stored_prefix_.max_timestamp_ms : INT64_MAX;
  const bool prefix_outdated =
      remote_start_ ? stored_prefix_.end_offset != offsets.local_start() : listing.has_remote_prefix_file;
  LogState state{std::move(directory_), std::move(segments_), std::move(epochs_),
                 std::move(snapshots),  std::move(producers), offsets,
                 std::move(findings_),  remote_timestamp_ms,  prefix_outdated};
  DOHLE_RETURN_IF_ERROR(LoadCompactionState(listing, state));
  return state;
}

// Without its file, a compacted log must assume that it lacks every tombstone that it may have removed.
Status LogLoader::LoadCompactionState(const PartitionListing& listing, LogState& state) const {
  std::optional<Offset> cleaned_to = options_.cleaned_to;
  if (manifest_ != nullptr) cleaned_to = std::max(cleaned_to, manifest_->cleaned_to);
  if (listing.has_compaction_state) {
    const std::string path = state.directory->PathOf(kCompactionStateFile);
    DOHLE_ASSIGN_OR_RETURN(const std::string bytes, options_.file_system->ReadFileToString(path));
    const StatusOr<CompactionState> stored = ParseCompactionState(bytes);
    if (stored.ok()) state.compaction = *stored;
    if (!IndicatesDamage(stored.status())) return stored.status();
    log::Warning("storage", "Ignoring the corrupt file {}: {}", path, Message(stored.status()));
  } else if (!cleaned_to) {
    return OkStatus();
  }
  // The cleaner checkpoint suffices for a log of Apache Kafka. It lags behind an interrupted compaction, however,
  // and does not cover a log that was copied from a compacted one.
  Offset end = listing.has_compaction_state ? state.offsets.end() : *cleaned_to;
  if (manifest_ != nullptr)
    end = std::max(cleaned_to.value_or(Offset(0)), manifest_->high_watermark.value_or(end));
  state.compaction = {.compacted = true,
                      .removed_end = std::clamp(end, Offset(0), state.offsets.end()),
                      .needs_recompaction = listing.has_compaction_state};
  state.compaction_estimated = true;
  return OkStatus();
}

Status LogLoader::OpenSegments(const PartitionListing& listing) {
  const std::set<Offset> with_transactions = listing.OffsetsOf(kTransactionIndexSuffix);
  for (const Offset base : listing.OffsetsOf(kLogSuffix))
    DOHLE_RETURN_IF_ERROR(segments_.Open(base, with_transactions.contains(base), options_.now_ms));
  DOHLE_ASSIGN_OR_RETURN(const Offset dropped_end, FindDroppedEnd(listing));
  if (options_.has_checkpoints) {
    directory_->EnableFirstSegmentMarker(listing.first_segment_marker);
    // The clean shutdown file may be left over from an earlier shutdown, or the log may be damaged.
    if (options_.clean_shutdown) {
      DOHLE_ASSIGN_OR_RETURN(options_.clean_shutdown, EndsAt(options_.recovery_point));
    }
    DOHLE_RETURN_IF_ERROR(ConfirmLogStart(listing, dropped_end > Offset(0)));
  }
  if (options_.log_start_offset < dropped_end)
    remote_start_ = std::exchange(options_.log_start_offset, dropped_end);
  if (options_.has_checkpoints) {
    if (!segments_.empty()) DOHLE_RETURN_IF_ERROR(RestoreMissingSegments(listing));
    DOHLE_RETURN_IF_ERROR(FindLostRecords(listing));
    const std::set<Offset> indexes = listing.OffsetsOf(kIndexSuffix);
    findings_.lost_last_segment = !indexes.empty() && *indexes.rbegin() >= options_.log_start_offset &&
                                  (segments_.empty() || *indexes.rbegin() > segments_.active().base_offset());
  }
  for (const ListedFile& file : listing.files) {
    const bool is_index = file.suffix == kIndexSuffix || file.suffix == kTimeIndexSuffix ||
                          file.suffix == kTransactionIndexSuffix;
    if (is_index && !segments_.HasBase(file.base_offset))
      DOHLE_RETURN_IF_ERROR(options_.file_system->Remove(directory_->PathOf(file.name)));
  }
  return OkStatus();
}

// Returns true if the headers of the last batches are intact and end at `offset`.
StatusOr<bool> LogLoader::EndsAt(Offset offset) {
  if (segments_.empty()) return false;
  const StatusOr<Offset> end = segments_.active().ReadNextOffset();
  if (!end.ok() && !IndicatesDamage(end.status())) return end.status();
  return end.ok() && *end == offset &&
         (segments_.active().size() == 0 || offset > segments_.active().base_offset());
}

// Returns the offset below which the segments were dropped after their upload, or 0 if none was. The files
// decide that, because the settings of the topic may be out of date.
StatusOr<Offset> LogLoader::FindDroppedEnd(const PartitionListing& listing) {
  if (listing.has_remote_prefix_file) {
    auto read =
        ReadOptionalFile(*options_.file_system, directory_->PathOf(kRemotePrefixFile), ParseRemotePrefix);
    if (!read.ok() && !IndicatesDamage(read.status())) return read.status();
    if (!read.ok()) log::Warning("storage", "Ignoring a corrupt file: {}", Message(read.status()));
    stored_prefix_ = std::move(read).value_or(RemotePrefix());
  }
  Offset end = stored_prefix_.end_offset;
  if (!segments_.empty()) {
    const Offset first = segments_.at(0).base_offset();
    if (manifest_ != nullptr && !manifest_->inventory.segments.empty()) {
      const Offset listed = manifest_->inventory.segments[0].base_offset;
      if (manifest_->log_start_offset.value_or(listed) < listed) end = std::max(end, listed);
    } else if (end == Offset(0) && options_.config->remote_storage_enable &&
               options_.recovery_point > Offset(0)) {
      // Apache Kafka writes neither file. Unlike a loss, its local retention leaves no indexes behind.
      const std::set<Offset> indexes = listing.OffsetsOf(kIndexSuffix);
      if (indexes.empty() || *indexes.begin() >= first) end = first;
    }
    // A crash may have interrupted a drop or a recall.
    end = std::min(end, first);
  }
  // The marker shows whether the remote records have been deleted since.
  return end > listing.first_segment_marker.base_offset ? end : Offset(0);
}

// Replaces the checkpointed log start offset with one that a second file confirms.
Status LogLoader::ConfirmLogStart(const PartitionListing& listing, bool has_dropped) {
  LogStartEvidence evidence{.checkpoint = options_.log_start_offset,
                            .marker = listing.first_segment_marker.base_offset};
  evidence.first_segment = segments_.empty() ? evidence.marker : segments_.at(0).base_offset();
  if (has_dropped) evidence.remote_prefix = stored_prefix_.start_offset;
  const bool may_be_tiered =
      has_dropped || listing.has_remote_prefix_file || options_.config->remote_storage_enable;
  const Offset stored =
      has_dropped ? evidence.checkpoint : std::max(evidence.checkpoint, evidence.first_segment);
  if (manifest_ != nullptr) {
    const std::vector<SegmentInventory>& listed = manifest_->inventory.segments;
    evidence.manifest =
        manifest_->log_start_offset.value_or(listed.empty() ? Offset(0) : listed[0].base_offset);
  }
  if (!epochs_.cache().entries().empty()) {
    evidence.first_epoch = epochs_.cache().entries().front().start_offset;
  } else if (const std::set<Offset> indexes = listing.OffsetsOf(kIndexSuffix);
             !may_be_tiered && stored > Offset(0) &&
             (indexes.empty() || *indexes.begin() >= evidence.first_segment)) {
    // A log without records has no epochs.
    DOHLE_ASSIGN_OR_RETURN(const bool has_no_records, EndsAt(stored));
    if (has_no_records) evidence.first_epoch = stored;
  }
  options_.log_start_offset = ConfirmedLogStart(evidence);
  if (options_.log_start_offset < stored)
    log::Warning("storage",
                 "{} appears to start at offset {}, but no second file confirms that. Using offset {}.",
                 ToString(options_.partition), stored.value(), options_.log_start_offset.value());
  return OkStatus();
}

// Returns true if compaction can explain why the segments differ from those in the manifest.
bool LogLoader::MayHaveBeenCompactedSinceManifest(const PartitionListing& listing) const {
  if (!MayHaveGaps()) return false;
  return !manifest_is_current() || manifest_->compacting || options_.cleaned_to > manifest_->cleaned_to ||
         listing.compaction_completed;
}

// Puts an empty segment in the place of each one that has disappeared, so that a repair can fill it.
Status LogLoader::RestoreMissingSegments(const PartitionListing& listing) {
  std::set<Offset> bases = listing.OffsetsOf(kLogSuffix);
  if (!listing.compaction_completed) bases.merge(listing.OffsetsOf(kIndexSuffix));
  if (manifest_ != nullptr && !MayHaveBeenCompactedSinceManifest(listing)) {
    for (const SegmentInventory& segment : manifest_->inventory.segments) {
      if (segment.bytes > 0) bases.insert(segment.base_offset);
    }
  }
  if (remote_start_) bases.insert(options_.log_start_offset);
  // The log start offset may be in the middle of a batch, whereas the marker is the base offset of a segment.
  if (options_.log_start_offset < *bases.begin()) {
    const Offset marked = std::min(options_.log_start_offset, listing.first_segment_marker.base_offset);
    bases.insert(directory_->PlaceOf(marked).CanHold(*bases.begin()) ? marked : options_.log_start_offset);
  }
  for (auto base = std::prev(bases.upper_bound(options_.log_start_offset));
       *base < segments_.active().base_offset(); ++base) {
    if (segments_.HasBase(*base)) continue;
    if (*base > segments_.at(0).base_offset()) {
      // Compaction may have merged the segment into the previous one.
      Segment& previous = segments_.at(segments_.IndexOf(*base));
      const StatusOr<Offset> previous_end = previous.ReadNextOffset();
      previous.CloseFiles();
      if (previous_end.ok() && *previous_end > *base) continue;
    }
    // The empty segment hides the loss from the next start, so the loss is recorded first.
    DOHLE_RETURN_IF_ERROR(RecordLoss(*base, *std::next(base)));
    DOHLE_RETURN_IF_ERROR(segments_.Create(*base, options_.now_ms));
    Segment& created = segments_.at(segments_.IndexOf(*base));
    created.set_maybe_has_transaction_index(true);
    created.set_lost_from(*base);
  }
  return OkStatus();
}

// Examines the segments that differ from the manifest. RecoverTail() examines those that were not synced.
Status LogLoader::FindLostRecords(const PartitionListing& listing) {
  for (size_t i = 0; i < segments_.size(); ++i) {
    Segment& segment = segments_.at(i);
    const SegmentInventory* listed = InventoryOf(segment);
    const bool unchanged = listed != nullptr && listed->bytes == segment.size();
    if (unchanged && listed->first_batch_crc != 0) {
      segment.set_first_batch_crc(listed->first_batch_crc);
    } else if (segment.size() > 0) {
      DOHLE_ASSIGN_OR_RETURN(const uint32_t crc, ReadFirstBatchCrc(segment.place()));
      segment.set_first_batch_crc(crc);
    }
    const Offset end = segments_.EndOf(i, Offset(INT64_MAX));
    if (segment.lost_from() || end > options_.recovery_point || end <= options_.log_start_offset) continue;
    if (segments_.is_active(i) || (unchanged && end <= manifest_->recovery_point)) continue;
    const bool gap_is_loss =
        !MayHaveGaps() || (listed != nullptr && !MayHaveBeenCompactedSinceManifest(listing));
    DOHLE_ASSIGN_OR_RETURN(const std::optional<Offset> lost, FindLostTail(segment, end, gap_is_loss));
    segment.CloseFiles();
    segment.set_lost_from(lost);
    if (lost) DOHLE_RETURN_IF_ERROR(RecordLoss(*lost, end));
  }
  return OkStatus();
}

Status LogLoader::RecordLoss(Offset first, Offset end) {
  const Damage damage{Damage::Kind::kMissing, std::max(first, options_.log_start_offset), end};
  if (damage.first_offset >= end) return OkStatus();
  findings_.missing.push_back(damage);
  return AddToDamageCheckpoint(damage);
}

// A full disk must not keep the log offline, so only a device failure is an error. The repairer writes the
// checkpoint again later.
Status LogLoader::AddToDamageCheckpoint(const Damage& damage) {
  std::vector<Damage> all = ReadDamageCheckpoint(*options_.file_system, options_.directory);
  if (std::ranges::find(all, damage) != all.end()) return OkStatus();
  all.push_back(damage);
  findings_.lost_flushed_records = true;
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
    Segment& segment = segments_.at(segments_.IndexOf(damage.first_offset));
    if (segment.lost_from() || &segment == &segments_.active() ||
        damage.end_offset <= options_.log_start_offset)
      continue;
    const auto found = segment.Find(damage.first_offset);
    if (!found.ok() && !IndicatesDamage(found.status())) return found.status();
    if (!found.ok() || found->has_value()) continue;
    findings_.missing.push_back(damage);
    segment.set_lost_from(damage.first_offset);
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
  RecoveryEvidence evidence{.trusted = trusted, .synced = SyncedEnd(i), .may_have_gaps = MayHaveGaps()};
  if (options_.has_checkpoints) evidence.known_end = segments_.EndOf(i, options_.recovery_point);
  auto result = RecoverSegment(segments_.at(i), evidence, options_.config->index_interval_bytes, on_batch,
                               options_.has_checkpoints ? &set_aside_ : nullptr);
  if (result.ok() && result->damaged_offset) findings_.suspects.push_back(*result->damaged_offset);
  return result;
}

Status LogLoader::RecoverTail() {
  // A recovery point that the manifest does not confirm protects records from truncation, but the records
  // below it are checked and synced.
  const Offset trusted = manifest_ == nullptr ? options_.recovery_point : manifest_->recovery_point;
  for (size_t i = segments_.FirstToFlush(trusted); i < segments_.size(); ++i) {
    if (segments_.at(i).lost_from()) continue;
    const auto on_batch = [&](const BatchHeader& header) {
      if (!options_.has_checkpoints) {
        epochs_.OnBatch(header);
      } else if (header.last_offset() >= options_.recovery_point) {
        unsynced_epochs_.Add(header);
      }
      if (header.control() && header.transactional() && header.base_offset >= SyncedEnd(i) &&
          !first_unsynced_marker_)
        first_unsynced_marker_ = header.base_offset;
    };
    DOHLE_ASSIGN_OR_RETURN(const RecoveredSegment result, Recover(i, trusted, on_batch));
    if (trusted < SyncedEnd(i)) DOHLE_RETURN_IF_ERROR(segments_.at(i).Sync());
    segments_.at(i).CloseFiles();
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
    if (!segments_.is_active(i) && next_base == SyncedEnd(i)) {
      // The whole segment was synced, so its end was damaged later and the following segments are valid.
      if (result.next_offset < next_base) segments_.at(i).set_lost_from(result.next_offset);
      DOHLE_RETURN_IF_ERROR(RecordLoss(result.next_offset, next_base));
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
      if (options_.has_checkpoints && segments_.active().size() > 0)
        DOHLE_RETURN_IF_ERROR(set_aside_.Move(segments_.active()));
      DOHLE_RETURN_IF_ERROR(segments_.Delete(segments_.size() - 1));
    }
  }
  // If no batch follows lost records that were not synced, their leader epochs are unknown. The log then ends
  // before them.
  while (segments_.size() > 1 && segments_.active().size() == 0 &&
         segments_.active().base_offset() > options_.recovery_point &&
         segments_.at(segments_.size() - 2).lost_from()) {
    std::erase_if(findings_.missing,
                  [this](const Damage& lost) { return lost.end_offset >= segments_.active().base_offset(); });
    truncated_ = true;
    DOHLE_RETURN_IF_ERROR(segments_.Delete(segments_.size() - 1));
    segments_.active().set_lost_from(std::nullopt);
  }
  if (scanned_bytes_ > 0)
    log::Debug("storage", "Recovered {} by scanning {} bytes.", ToString(options_.partition), scanned_bytes_);
  return OkStatus();
}

// Returns the offset after the last batch of the active segment.
StatusOr<Offset> LogLoader::ReadLogEnd() {
  Segment& active = segments_.active();
  StatusOr<Offset> end = active.ReadNextOffset();
  if (absl::IsDataLoss(end.status()) || (end.ok() && *end < active.base_offset())) {
    // The shutdown was clean, so the tail or its index was damaged afterwards.
    DOHLE_RETURN_IF_ERROR(
        Recover(segments_.size() - 1, active.base_offset(), [](const BatchHeader&) {}).status());
    end = active.ReadNextOffset();
  }
  if (!end.ok()) return end;
  if (*end < active.base_offset())
    return DataLossError("{} ends below its base offset", active.place().Path(kLogSuffix));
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

// The epochs of the synced batches come from the checkpoint if it is correct, and the others from the batches.
Status LogLoader::LoadEpochs(const LogOffsets& offsets, const Status& checkpoint_read) {
  LeaderEpochCache epochs = epochs_.cache();
  // No batch can confirm the epochs of the remote records, so the file with a checksum takes precedence.
  std::vector<EpochStart> remote;
  if (remote_start_) {
    remote = stored_prefix_.end_offset >= offsets.local_start() ? stored_prefix_.epochs : epochs.entries();
    epochs = JoinEpochs(remote, offsets.local_start(), epochs);
  }
  bool correct = checkpoint_read.ok();
  if (options_.has_checkpoints) {
    // Only the checkpoint knows the epochs of lost batches.
    Offset end = offsets.recovery_point();
    for (const Damage& lost : findings_.missing) end = std::clamp(lost.end_offset, end, offsets.end());
    if (remote_start_) end = std::max(end, offsets.local_start());
    epochs.TruncateFromStart(offsets.start());
    epochs.TruncateFromEnd(end);
    correct = manifest_ != nullptr && !manifest_->inventory.segments.empty() &&
              end == manifest_->recovery_point && epochs.CrcBelow(end) == manifest_->inventory.epochs_crc;
    if (!correct) {
      DOHLE_ASSIGN_OR_RETURN(correct, EpochsMatchBatches(epochs, segments_, offsets.local_start(), end));
    }
    for (const Offset ignored : unsynced_epochs_.AppendTo(epochs)) {
      findings_.suspects.push_back(ignored);
      if (!correct) continue;
      // After any other error, a repair can still fetch the batch from another replica.
      Status restored = RestoreBatchEpoch(segments_, epochs, ignored, offsets.end());
      if (env::IsDeviceFailure(restored)) return restored;
    }
  }
  if (!correct) {
    // Apache Kafka leaves an empty checkpoint file next to a log that has no records, which is no damage.
    if (offsets.end() > offsets.local_start())
      log::Warning("storage",
                   "Rebuilding the leader epochs from the batches, because {} is missing or corrupt.",
                   directory_->PathOf(kLeaderEpochFile));
    DOHLE_ASSIGN_OR_RETURN(epochs, ScanLeaderEpochs(segments_));
    if (remote_start_) epochs = JoinEpochs(remote, offsets.local_start(), epochs);
  }
  if (correct && epochs.entries() == epochs_.cache().entries()) return OkStatus();
  epochs_.Replace(std::move(epochs));
  if (!correct || truncated_) epochs_.TrySave();
  return OkStatus();
}

// Returns true if the transaction index of segment `i` is correct for all markers below the recovery point. It
// drops the later entries that the manifest does not confirm, because the replay adds them again.
StatusOr<bool> LogLoader::ConfirmTransactionIndex(size_t i, Offset log_end) {
  Segment& segment = segments_.at(i);
  const SegmentInventory* listed = InventoryOf(segment);
  const Offset end = segments_.EndOf(i, log_end);
  std::optional<FileDigest> expected;
  if (listed != nullptr && end <= manifest_->recovery_point) {
    if (listed->bytes == segment.size() || segment.lost_from()) expected = listed->transaction_index;
  } else if (!segment.lost_from()) {
    if (listed != nullptr && manifest_is_current()) expected = listed->transaction_index;
    if (segment.base_offset() >= options_.recovery_point) expected = FileDigest();
    if (expected && segment.maybe_has_transaction_index())
      DOHLE_RETURN_IF_ERROR(ShortenTransactionIndex(segment.place(), expected->bytes));
  }
  DOHLE_ASSIGN_OR_RETURN(const FileDigest found, segment.LoadTransactionIndexDigest());
  return found == expected;
}

StatusOr<ProducerStates> LogLoader::LoadProducers(const LogOffsets& offsets,
                                                  ProducerSnapshotFiles& snapshots) {
  std::vector<size_t> unconfirmed;
  uint64_t unconfirmed_bytes = 0;
  bool has_transactions = false;
  bool follows_replaced_segment = false;
  for (size_t i = 0; options_.has_checkpoints && i < segments_.size(); ++i) {
    const SegmentInventory* listed = InventoryOf(segments_.at(i));
    has_transactions = has_transactions || segments_.at(i).maybe_has_transaction_index() ||
                       (listed != nullptr && listed->transaction_index != FileDigest());
    DOHLE_ASSIGN_OR_RETURN(const bool confirmed, ConfirmTransactionIndex(i, offsets.end()));
    // A segment from before a compaction has aborted records that neither its index nor a later one lists.
    const uint64_t bytes = segments_.at(i).size();
    follows_replaced_segment = follows_replaced_segment ||
                               (MayHaveGaps() && listed != nullptr && bytes > 0 && bytes != listed->bytes &&
                                segments_.EndOf(i, offsets.end()) <= manifest_->recovery_point);
    if (confirmed && !follows_replaced_segment) continue;
    unconfirmed.push_back(i);
    unconfirmed_bytes += bytes;
  }
  // A recall may have replaced the first snapshot since the manifest was written, and no replay can rebuild
  // it.
  if (manifest_ != nullptr &&
      !(remote_start_ && manifest_->inventory.latest_snapshot.offset == offsets.local_start()))
    snapshots.set_digest(manifest_->inventory.latest_snapshot);
  if (remote_start_ && stored_prefix_.end_offset == offsets.local_start())
    DOHLE_RETURN_IF_ERROR(snapshots.Store(offsets.local_start(), stored_prefix_.producer_snapshot));
  // After a power failure, a snapshot may have survived although the transaction index lacks the entries of
  // earlier markers. Without that snapshot, the replay rebuilds them.
  if (first_unsynced_marker_) DOHLE_RETURN_IF_ERROR(snapshots.RemoveAbove(*first_unsynced_marker_));
  ProducerStates producers;
  producers.set_end_offset(offsets.end());
  // A clean shutdown writes a snapshot for every log with records. If it is missing, the log is replayed.
  if (!options_.clean_shutdown || snapshots.latest() || segments_.bytes() > 0) {
    DOHLE_RETURN_IF_ERROR(ReplayProducers(segments_, offsets, options_.now_ms,
                                          options_.config->producer_id_expiration_ms, snapshots, producers,
                                          findings_.suspects));
  }
  const auto has_marker = [](const auto& producer) { return producer.second.coordinator_epoch >= 0; };
  if (has_transactions || unconfirmed_bytes <= kMaxBytesSearchedWithoutTrace ||
      std::ranges::any_of(producers.producers(), has_marker))
    DOHLE_RETURN_IF_ERROR(
        RebuildTransactionIndexes(segments_, unconfirmed, offsets.end(), snapshots, findings_.suspects));
  segments_.ClearUndecided(Offset(0), offsets.local_start() + 1);
  return producers;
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
