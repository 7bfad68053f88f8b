#include "broker/storage/log_loader.h"

#include <algorithm>
#include <set>

#include "broker/storage/batch_checks.h"
#include "broker/storage/batch_scanner.h"
#include "broker/storage/leader_epoch_cache.h"
#include "broker/storage/log_internal.h"
#include "broker/storage/producer_snapshot_files.h"
#include "broker/storage/producer_state.h"
#include "broker/storage/segment_list.h"
#include "broker/storage/segment_recovery.h"
#include "broker/storage/segment_repair.h"
#include "broker/storage/transaction_index.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

// Returns true for a file that an interrupted compaction, deletion or repair has left.
bool IsUnfinished(const env::DirectoryEntry& entry) {
  const std::string_view name = entry.name;
  return name.ends_with(kCleanedSuffix) || name.ends_with(kDeletedSuffix) || name.ends_with(kSwapSuffix);
}

// A repair never removes a segment, so its files do not affect the segments and swap files next to them.
bool IsUnfinishedRemoval(const env::DirectoryEntry& entry) {
  return IsUnfinished(entry) && !entry.name.ends_with(kRepairSuffix);
}

// Adds `damage` to the damage checkpoint. A full disk must not keep the log offline, so only a device failure
// is an error. The repairer writes the checkpoint again later.
Status AddToDamageCheckpoint(Log& log, env::FileSystem& file_system, const Damage& damage) {
  std::vector<Damage> all = ReadDamageCheckpoint(file_system, log.directory());
  if (std::ranges::find(all, damage) == all.end()) all.push_back(damage);
  Status saved = log.SaveDamage(all);
  if (saved.ok() || env::IsDeviceFailure(saved)) return saved;
  log::Warning("storage", "The damage checkpoint of {} was not updated: {}", ToString(log.partition()),
               Message(saved));
  return OkStatus();
}

// A recovery writes the indexes of every log. Keeping thousands of them open until the first flush could
// exhaust the descriptors, and the next recovery or the scrubber would rebuild a lost index anyway.
void CloseRecoveredFiles(Segment& segment) {
  segment.offset_index().file().TakeUnsynced();
  segment.time_index().file().TakeUnsynced();
  segment.CloseFiles();
}

}  // namespace

std::string LogLoader::PathOf(std::string_view name) const { return env::JoinPath(options_.directory, name); }

Status LogLoader::Load() {
  log_.partition_ = options_.partition;
  log_.directory_ = options_.directory;
  log_.config_ = options_.config;
  log_.file_system_ = options_.file_system;
  log_.last_flush_ms_ = options_.now_ms;
  log_.segments_ = std::make_unique<SegmentList>();
  log_.producers_ = std::make_unique<ProducerStates>();
  auto epochs = LeaderEpochCache::Load(*options_.file_system, options_.directory);
  if (!epochs.ok() && !IndicatesDamage(epochs.status())) return epochs.status();
  if (!epochs.ok())
    log::Warning("storage",
                 "Rebuilding the leader epochs from the batches, because their checkpoint is corrupt: {}",
                 Message(epochs.status()));
  log_.epochs_ = std::make_unique<LeaderEpochCache>(epochs.ok() ? *std::move(epochs) : LeaderEpochCache());

  DOHLE_ASSIGN_OR_RETURN(std::vector<env::DirectoryEntry> entries,
                         options_.file_system->List(options_.directory));
  const bool interrupted = std::any_of(entries.begin(), entries.end(), IsUnfinishedRemoval);
  if (std::any_of(entries.begin(), entries.end(), IsUnfinished)) {
    DOHLE_RETURN_IF_ERROR(RemoveTemporaryFiles(entries));
    DOHLE_RETURN_IF_ERROR(FinishSwaps(entries));
  }
  DOHLE_RETURN_IF_ERROR(OpenSegments(entries));
  // An interrupted deletion or compaction leaves the same traces as a lost segment.
  if (options_.has_checkpoints && !interrupted) DOHLE_RETURN_IF_ERROR(RestoreMissingSegments(entries));
  DOHLE_RETURN_IF_ERROR(RemoveOrphanedIndexes(entries));
  epochs_loaded_ = !log_.epochs_->entries().empty();
  log_.recovery_point_ = options_.recovery_point;
  if (!options_.clean_shutdown) DOHLE_RETURN_IF_ERROR(RecoverTail());
  DOHLE_RETURN_IF_ERROR(FindLogEnd());
  if (options_.has_checkpoints && log_.log_end_offset_ < options_.recovery_point)
    findings().lost_flushed_records = true;
  const bool epochs_missing =
      options_.has_checkpoints && !epochs_loaded_ && options_.recovery_point > Offset(0);
  if (!epochs.ok() || epochs_missing) DOHLE_RETURN_IF_ERROR(RebuildEpochs());
  log_.log_start_offset_ = std::max(options_.log_start_offset, log_.segments_->at(0).base_offset());
  log_.recovery_point_ = options_.clean_shutdown ? log_.log_end_offset_
                                                 : std::min(options_.recovery_point, log_.log_end_offset_);
  if (!options_.clean_shutdown) {
    // It is unknown which directory entries the previous process has synced, so the next flush syncs them
    // all.
    log_.directory_entries_.Add();
    log_.parent_entries_.Add();
    if (!log_.epochs_->entries().empty()) log_.epochs_file_.Add();
  }
  const bool epochs_cut = log_.epochs_->TruncateFromEnd(log_.log_end_offset_);
  if (log_.epochs_->TruncateFromStart(log_.log_start_offset_) || epochs_cut) log_.SaveEpochsSoon();
  // A snapshot beyond the log end shows that records were lost, even if the log ends at a batch boundary.
  if (log_.snapshots_->latest() > log_.log_end_offset_) truncated_ = true;
  DOHLE_RETURN_IF_ERROR(LoadProducers(log_.log_end_offset_, options_.now_ms));
  const auto is_damage_checkpoint = [](const env::DirectoryEntry& entry) {
    return entry.name == kDamageCheckpointFile;
  };
  if (std::any_of(entries.begin(), entries.end(), is_damage_checkpoint))
    DOHLE_RETURN_IF_ERROR(LoadDamageCheckpoint());
  log_.unsynced_epochs_.reset();  // The first flush opens the file again. See CloseRecoveredFiles().
  // The removal of files that describe lost records must be durable. Otherwise, a power failure could restore
  // them after the log has reused those offsets.
  return truncated_ ? options_.file_system->SyncDirectory(options_.directory) : OkStatus();
}

// Removes the *.deleted and *.cleaned files, and the *.swap files of an unfinished segment split
// (KAFKA-6264).
Status LogLoader::RemoveTemporaryFiles(std::vector<env::DirectoryEntry>& entries) {
  Offset first_cleaned(INT64_MAX);
  for (const env::DirectoryEntry& entry : entries) {
    const auto parts = ParseSegmentFileName(entry.name);
    if (parts && parts->suffix.ends_with(kCleanedSuffix) && IsUnfinishedRemoval(entry))
      first_cleaned = std::min(first_cleaned, parts->base_offset);
  }
  std::vector<env::DirectoryEntry> kept;
  for (env::DirectoryEntry& entry : entries) {
    const auto parts = ParseSegmentFileName(entry.name);
    const bool temporary =
        parts &&
        (parts->suffix.ends_with(kCleanedSuffix) ||
         (parts->suffix.ends_with(kDeletedSuffix) && !parts->suffix.ends_with(".checkpoint.deleted")) ||
         (parts->suffix.ends_with(kSwapSuffix) && parts->base_offset >= first_cleaned));
    if (temporary) {
      DOHLE_RETURN_IF_ERROR(options_.file_system->Remove(PathOf(entry.name)));
    } else {
      kept.push_back(std::move(entry));
    }
  }
  entries = std::move(kept);
  return OkStatus();
}

// Completes a compaction that has already created its *.swap files. It removes the segments that they
// replace, and renames them to their final names.
Status LogLoader::FinishSwaps(std::vector<env::DirectoryEntry>& entries) {
  Offset first(INT64_MAX);
  Offset end(INT64_MIN);
  for (const env::DirectoryEntry& entry : entries) {
    const auto parts = ParseSegmentFileName(entry.name);
    if (!parts || parts->suffix != ".log.swap") continue;
    DOHLE_ASSIGN_OR_RETURN(
        const std::unique_ptr<Segment> swapped,
        Segment::Open({options_.file_system, &log_.directory_, parts->base_offset, kSwapSuffix},
                      options_.now_ms));
    DOHLE_ASSIGN_OR_RETURN(const Offset next, swapped->ReadNextOffset());
    first = std::min(first, parts->base_offset);
    end = std::max(end, next);
  }
  bool changed = false;
  for (const env::DirectoryEntry& entry : entries) {
    const auto parts = ParseSegmentFileName(entry.name);
    if (!parts || parts->suffix.ends_with(kSwapSuffix) || parts->suffix.ends_with(".checkpoint")) continue;
    if (parts->base_offset < first || parts->base_offset >= end) continue;
    DOHLE_RETURN_IF_ERROR(options_.file_system->Remove(PathOf(entry.name)));
    changed = true;
  }
  for (const env::DirectoryEntry& entry : entries) {
    const auto parts = ParseSegmentFileName(entry.name);
    if (!parts || !parts->suffix.ends_with(kSwapSuffix)) continue;
    log::Info("storage", "Finishing the interrupted compaction that left {} behind.", PathOf(entry.name));
    const std::string name = entry.name.substr(0, entry.name.size() - kSwapSuffix.size());
    DOHLE_RETURN_IF_ERROR(options_.file_system->Rename(PathOf(entry.name), PathOf(name)));
    changed = true;
  }
  if (!changed) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(entries, options_.file_system->List(options_.directory));
  return OkStatus();
}

Status LogLoader::OpenSegments(const std::vector<env::DirectoryEntry>& entries) {
  std::vector<Offset> snapshots;
  std::vector<Offset> logs;
  std::vector<Offset> with_transactions;
  for (const env::DirectoryEntry& entry : entries) {
    const auto parts = ParseSegmentFileName(entry.name);
    if (!parts || entry.is_directory) continue;
    if (parts->suffix == kSnapshotSuffix) snapshots.push_back(parts->base_offset);
    if (parts->suffix == kLogSuffix) logs.push_back(parts->base_offset);
    if (parts->suffix == kTransactionIndexSuffix) with_transactions.push_back(parts->base_offset);
  }
  std::sort(logs.begin(), logs.end());
  log_.snapshots_ = std::make_unique<ProducerSnapshotFiles>(std::move(snapshots));
  for (const Offset base : logs) {
    DOHLE_ASSIGN_OR_RETURN(
        std::unique_ptr<Segment> segment,
        Segment::Open({options_.file_system, &log_.directory_, base, ""}, options_.now_ms));
    segment->set_maybe_has_transaction_index(
        std::find(with_transactions.begin(), with_transactions.end(), base) != with_transactions.end());
    log_.segments_->Add(std::move(segment));
  }
  return OkStatus();
}

Status LogLoader::RemoveOrphanedIndexes(const std::vector<env::DirectoryEntry>& entries) {
  for (const env::DirectoryEntry& entry : entries) {
    const auto parts = ParseSegmentFileName(entry.name);
    const bool index = parts && (parts->suffix == kIndexSuffix || parts->suffix == kTimeIndexSuffix ||
                                 parts->suffix == kTransactionIndexSuffix);
    if (index && !log_.segments_->HasBase(parts->base_offset))
      DOHLE_RETURN_IF_ERROR(options_.file_system->Remove(PathOf(entry.name)));
  }
  return OkStatus();
}

LoadFindings& LogLoader::findings() {
  if (log_.load_findings_ == nullptr) log_.load_findings_ = std::make_unique<LoadFindings>();
  return *log_.load_findings_;
}

// Puts an empty segment in the place of each one that has disappeared, so that a repair can fill it. Without
// this, the loss of the first segment would raise the log start offset, and followers would delete their
// copies.
Status LogLoader::RestoreMissingSegments(const std::vector<env::DirectoryEntry>& entries) {
  SegmentList& segments = *log_.segments_;
  if (segments.empty()) return OkStatus();
  std::set<Offset> lost;
  for (const env::DirectoryEntry& entry : entries) {
    const auto parts = ParseSegmentFileName(entry.name);
    if (parts && parts->suffix == kIndexSuffix && !segments.HasBase(parts->base_offset))
      lost.insert(parts->base_offset);
  }
  // The first leader epoch starts at the log start offset, which reveals a first segment that left no index.
  if (!log_.epochs_->entries().empty()) {
    const Offset start = std::max(log_.epochs_->entries().front().start_offset, options_.log_start_offset);
    if (start < segments.at(0).base_offset() && (lost.empty() || start < *lost.begin())) lost.insert(start);
  }
  for (const Offset base : lost) {
    if (base >= std::min(options_.recovery_point, segments.active().base_offset())) break;
    const bool is_first = base < segments.at(0).base_offset();
    const size_t next = is_first ? 0 : segments.IndexOf(base) + 1;
    const Offset end = segments.at(next).base_offset();
    if (end <= options_.log_start_offset) continue;
    if (!is_first) {
      // The index may be left over from a segment that compaction has merged into the previous one.
      const StatusOr<Offset> previous_end = segments.at(next - 1).ReadNextOffset();
      segments.at(next - 1).CloseFiles();
      if (!previous_end.ok() || *previous_end > base) continue;
    }
    // The empty segment hides the loss from the next start, so the loss is recorded first.
    const Damage damage{Damage::Kind::kMissing, std::max(base, options_.log_start_offset), end};
    DOHLE_RETURN_IF_ERROR(AddToDamageCheckpoint(log_, *options_.file_system, damage));
    DOHLE_ASSIGN_OR_RETURN(
        std::unique_ptr<Segment> segment,
        Segment::Create({options_.file_system, &log_.directory_, base, ""}, options_.now_ms));
    segment->set_maybe_has_transaction_index(true);
    segments.Insert(std::move(segment));
    log_.directory_entries_.Add();
    findings().missing.push_back(damage);
  }
  return OkStatus();
}

// The files may have been restored since the checkpoint was written, so every entry is checked again.
Status LogLoader::LoadDamageCheckpoint() {
  findings().has_damage_checkpoint = true;
  for (const Damage& damage : ReadDamageCheckpoint(*options_.file_system, options_.directory)) {
    findings().suspects.push_back(damage.first_offset);
    findings().checkpointed.push_back(damage);
    if (damage.kind != Damage::Kind::kMissing) continue;
    // A verification would mistake the gap for the result of compaction.
    const auto found =
        log_.segments_->at(log_.segments_->IndexOf(damage.first_offset)).Find(damage.first_offset);
    if (!found.ok() && !IndicatesDamage(found.status())) return found.status();
    if (found.ok() && !found->has_value()) findings().missing.push_back(damage);
  }
  return OkStatus();
}

// Returns the offset below which the records of the segment are known to have reached the disk.
Offset LogLoader::SyncedEnd(size_t segment) const {
  const SegmentList& segments = *log_.segments_;
  if (!options_.has_checkpoints) return Offset(0);
  if (segment + 1 == segments.size()) return options_.recovery_point;
  return std::min(options_.recovery_point, segments.at(segment + 1).base_offset());
}

Status LogLoader::RecoverTail() {
  SegmentList& segments = *log_.segments_;
  if (segments.empty()) return OkStatus();
  uint64_t scanned = 0;
  for (size_t i = segments.FirstToFlush(options_.recovery_point); i < segments.size(); ++i) {
    Segment& segment = segments.at(i);
    SegmentRecovery recovery(segment);
    const auto look = [&](const BatchHeader& header) {
      // The checkpoint already covers synced batches, whose epoch field may be damaged.
      if (epochs_loaded_ && header.base_offset < SyncedEnd(i)) return;
      log_.RecordEpoch(header.leader_epoch, header.base_offset);
    };
    DOHLE_ASSIGN_OR_RETURN(
        const SegmentRecovery::Result result,
        recovery.Recover(options_.recovery_point, SyncedEnd(i), options_.config->index_interval_bytes, look));
    scanned += result.scanned_bytes;
    log_.unflushed_bytes_ += result.scanned_bytes;
    CloseRecoveredFiles(segment);
    if (result.damaged_offset) findings().suspects.push_back(*result.damaged_offset);
    const Offset next_base = i + 1 < segments.size() ? segments.at(i + 1).base_offset() : result.next_offset;
    // A crash can lose the tail of a segment without leaving a torn batch. The only sign is then a gap before
    // the next segment. A gap below the recovery point is no loss, because those records were synced. It
    // comes from compaction, either here or on the leader. A gap above the recovery point is accepted only if
    // the cleaner checkpoint shows that compaction got that far. Kafka attributes every gap to compaction.
    const bool hole =
        next_base > std::max(result.next_offset, options_.recovery_point) && !options_.was_cleaned;
    const bool lost_tail = next_base < result.next_offset || hole;
    if (result.truncated_bytes == 0 && !lost_tail) continue;
    if (i + 1 < segments.size() && next_base == SyncedEnd(i) && result.next_offset < next_base) {
      // The whole segment was synced, so its end was damaged later and the following segments are valid.
      findings().missing.push_back({Damage::Kind::kMissing, result.next_offset, next_base});
      continue;
    }
    truncated_ = true;
    while (segments.size() > i + 1) {
      log::Warning(
          "storage",
          "Removing the segment at offset {1} of {0} because it does not continue the previous segment.",
          ToString(log_.partition_), segments.active().base_offset().value());
      DOHLE_RETURN_IF_ERROR(log_.RemoveSegment(segments.size() - 1));
    }
  }
  if (scanned > 0)
    log::Debug("storage", "Recovered {} by scanning {} bytes.", ToString(log_.partition_), scanned);
  return OkStatus();
}

Status LogLoader::RebuildEpochs() {
  log_.epochs_->Clear();
  for (size_t i = 0; i < log_.segments_->size(); ++i) {
    Segment& segment = log_.segments_->at(i);
    if (segment.size() == 0) continue;
    DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment.file());
    BatchScanner scanner(*file, 0, segment.size());
    while (true) {
      DOHLE_ASSIGN_OR_RETURN(const bool more, scanner.Next());
      if (!more) break;
      log_.RecordEpoch(scanner.header().leader_epoch, scanner.header().base_offset);
    }
    segment.CloseFiles();
  }
  return OkStatus();
}

Status LogLoader::DropAll() {
  log::Warning("storage",
               "The log of {} ends at offset {}, which is below its log start offset {}. Starting an empty "
               "log at the log start offset.",
               ToString(log_.partition_), log_.log_end_offset_.value(), options_.log_start_offset.value());
  while (!log_.segments_->empty()) DOHLE_RETURN_IF_ERROR(log_.RemoveSegment(log_.segments_->size() - 1));
  if (log_.epochs_->Clear()) log_.SaveEpochsSoon();
  return log_.snapshots_->RemoveAll(*options_.file_system, options_.directory);
}

Status LogLoader::FindLogEnd() {
  SegmentList& segments = *log_.segments_;
  if (!segments.empty()) {
    auto end = segments.active().ReadNextOffset();
    const bool end_is_known = options_.has_checkpoints && options_.clean_shutdown;
    if (end.status().code() == StatusCode::kDataLoss ||
        (end_is_known && end.ok() && *end != options_.recovery_point)) {
      // The shutdown was clean, so the tail or its index was damaged afterwards.
      DOHLE_RETURN_IF_ERROR(RecoverActive());
      end = segments.active().ReadNextOffset();
    }
    if (!end.ok()) return end.status();
    log_.log_end_offset_ = *end;
    if (end_is_known && *end == options_.recovery_point && *end < options_.log_start_offset) {
      log::Warning("storage",
                   "Ignoring the checkpointed log start offset {} of {}, because the log ends at {}.",
                   options_.log_start_offset.value(), ToString(log_.partition_), end->value());
      options_.log_start_offset = Offset(0);
    }
    if (*end < options_.log_start_offset) DOHLE_RETURN_IF_ERROR(DropAll());
  }
  if (!segments.empty()) return OkStatus();
  log_.log_end_offset_ = options_.log_start_offset;
  DOHLE_ASSIGN_OR_RETURN(
      std::unique_ptr<Segment> segment,
      Segment::Create({options_.file_system, &log_.directory_, options_.log_start_offset, ""},
                      options_.now_ms));
  segments.Add(std::move(segment));
  log_.directory_entries_.Add();
  log_.parent_entries_.Add();
  return OkStatus();
}

Status LogLoader::RecoverActive() {
  Segment& active = log_.segments_->active();
  SegmentRecovery recovery(active);
  DOHLE_ASSIGN_OR_RETURN(const SegmentRecovery::Result result,
                         recovery.Recover(active.base_offset(), SyncedEnd(log_.segments_->size() - 1),
                                          options_.config->index_interval_bytes, nullptr));
  CloseRecoveredFiles(active);
  if (result.damaged_offset) findings().suspects.push_back(*result.damaged_offset);
  return OkStatus();
}

Status LogLoader::LoadProducers(Offset end_offset, int64_t now_ms) {
  ProducerSnapshotFiles& snapshots = *log_.snapshots_;
  ProducerStates& states = *log_.producers_;
  // A clean shutdown writes a snapshot for every log with records. If it is missing, the log is replayed.
  if (options_.clean_shutdown && snapshots.offsets().empty() && log_.size_bytes() == 0) {
    states.set_end_offset(end_offset);
    return OkStatus();
  }
  DOHLE_RETURN_IF_ERROR(
      snapshots.LoadLatest(*log_.file_system_, log_.directory_, log_.log_start_offset_, end_offset, states));
  states.RemoveExpired(now_ms, log_.config_->producer_id_expiration_ms);
  SegmentList& segments = *log_.segments_;
  for (size_t i = segments.IndexOf(states.end_offset()); i < segments.size(); ++i) {
    if (segments.at(i).base_offset() >= end_offset || states.end_offset() >= end_offset) break;
    DOHLE_RETURN_IF_ERROR(Replay(segments.at(i), end_offset));
    // Flushes do not return to old segments, so a rebuilt transaction index is synced here.
    DOHLE_RETURN_IF_ERROR(segments.at(i).SyncWrittenFiles());
    if (i + 1 < segments.size()) segments.at(i).CloseFiles();
  }
  states.set_end_offset(end_offset);
  return snapshots.RemoveStrays(*log_.file_system_, log_.directory_, segments);
}

Status LogLoader::Replay(Segment& segment, Offset end_offset) {
  ProducerStates& states = *log_.producers_;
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
      findings().suspects.push_back(std::max(states.end_offset(), segment.base_offset()));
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
    const auto completed = states.Apply(header, marker);
    if (!completed || !completed->aborted) continue;
    DOHLE_RETURN_IF_ERROR(
        segment.AddAbortedTransaction({completed->producer_id, completed->first_offset,
                                       completed->last_offset, completed->last_stable_offset}));
  }
}

}  // namespace dohle::storage
