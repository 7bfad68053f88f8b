#include "broker/metadata/quorum/metadata_store.h"

#include <algorithm>

#include "broker/metadata/format.h"
#include "broker/metadata/metadata_log.h"
#include "broker/storage/files/segment_place.h"
#include "broker/storage/log_config.h"
#include "lib/base/check.h"

namespace dohle::metadata {
namespace {

constexpr std::string_view kPartitionMetadata = "partition.metadata";
constexpr std::string_view kQuorumState = "quorum-state";

std::shared_ptr<const storage::LogConfig> LogConfigOf(const kafka::BrokerSettings& config) {
  auto log_config = std::make_shared<storage::LogConfig>();
  log_config->segment_bytes = config.metadata_log_segment_bytes;
  log_config->segment_ms = config.metadata_log_segment_ms;
  log_config->retention_bytes = -1;  // Segments are deleted only when a snapshot covers them.
  log_config->retention_ms = -1;
  log_config->max_message_bytes = INT32_MAX;
  log_config->flush_messages = 1;  // Every append is flushed, so a flush should not also sync the indexes.
  return log_config;
}

}  // namespace

bool IsTransientDiskError(const Status& status) {
  return absl::IsResourceExhausted(status) || absl::IsPermissionDenied(status);
}

Status MetadataStore::Open(const kafka::BrokerSettings& config, int64_t now_ms) {
  DOHLE_CHECK(log_ == nullptr);
  if (!file_system_.Exists(directory_))
    DOHLE_RETURN_IF_ERROR(CreateDirectoryDurably(file_system_, directory_));
  DOHLE_RETURN_IF_ERROR(RemoveUnfinishedSnapshots(file_system_, directory_));
  DOHLE_ASSIGN_OR_RETURN(const std::vector<SnapshotFile> snapshots, ListSnapshots(file_system_, directory_));
  for (const SnapshotFile& file : snapshots) snapshots_.push_back(file.id);
  // This file has no checksum, and a wrong epoch in it could win an election. Opening the log reads every batch
  // anyway, and rebuilds the file from their epochs.
  DOHLE_RETURN_IF_ERROR(file_system_.Remove(env::JoinPath(directory_, storage::kLeaderEpochFile)));
  storage::LogOpenOptions open;
  open.file_system = &file_system_;
  open.directory = directory_;
  open.partition = {"__cluster_metadata", PartitionIndex(0)};
  open.config = LogConfigOf(config);
  open.now_ms = now_ms;
  DOHLE_ASSIGN_OR_RETURN(log_, storage::Log::Open(open));
  DOHLE_RETURN_IF_ERROR(AlignLogWithSnapshot());
  const std::string partition_metadata = env::JoinPath(directory_, kPartitionMetadata);
  if (file_system_.Exists(partition_metadata)) return OkStatus();
  return file_system_.WriteFileAtomically(
      partition_metadata, fmt::format("version: 0\ntopic_id: {}", ToString(kMetadataTopicId)));
}

Status MetadataStore::AlignLogWithSnapshot() {
  const raft::OffsetAndEpoch latest = LatestSnapshot().value_or(raft::OffsetAndEpoch());
  const bool empty = log_->log_start_offset() == log_->log_end_offset();
  // The snapshot was fetched or copied, and the log is older or has diverged from it. The log must restart at
  // the end of the snapshot.
  if (log_->log_end_offset() < latest.offset || (!empty && log_->latest_epoch() < latest.epoch)) {
    DOHLE_RETURN_IF_ERROR(ResetLogToLatestSnapshot());
  } else if (empty && !snapshots_.empty()) {
    DOHLE_RETURN_IF_ERROR(log_->AssignEpochStart(latest.epoch, latest.offset));
  }
  if (log_->log_start_offset() <= latest.offset) return OkStatus();
  return DataLossError("{}: the log begins at offset {}, but no snapshot covers the earlier records",
                       directory_, log_->log_start_offset().value());
}

raft::OffsetAndEpoch MetadataStore::End() const {
  const Offset end = log_->log_end_offset();
  const LeaderEpoch of_snapshot = snapshots_.empty() ? LeaderEpoch(0) : snapshots_.back().epoch;
  // The newest epoch may have no records yet, so this looks up the epoch of the last record.
  const LeaderEpoch of_log = end > log_->log_start_offset() ? log_->EpochForOffset(end - 1) : kNoLeaderEpoch;
  return {end, std::max(of_log, of_snapshot)};
}

std::optional<raft::OffsetAndEpoch> MetadataStore::LatestSnapshot() const {
  if (snapshots_.empty()) return std::nullopt;
  return snapshots_.back();
}

std::optional<raft::OffsetAndEpoch> MetadataStore::EarliestSnapshot() const {
  // Snapshots from before the start of the log can still exist after a fetched snapshot has been installed.
  const auto found = std::ranges::lower_bound(snapshots_, StartOffset(), {}, &raft::OffsetAndEpoch::offset);
  if (found == snapshots_.end()) return std::nullopt;
  return *found;
}

raft::OffsetAndEpoch MetadataStore::EndOffsetForEpoch(LeaderEpoch epoch) const {
  const raft::OffsetAndEpoch end = End();
  if (epoch >= end.epoch) return end;
  const Offset start = log_->log_start_offset();
  const storage::EpochEnd found = log_->EndOffsetForEpoch(epoch);
  if (found.end_offset > start) return {found.end_offset, found.epoch};
  // The epoch ended before the log starts. Only a snapshot at the start offset records the epoch there.
  const auto snapshot = std::ranges::find(snapshots_, start, &raft::OffsetAndEpoch::offset);
  return {start, snapshot == snapshots_.end() ? LeaderEpoch(0) : snapshot->epoch};
}

StatusOr<std::string> MetadataStore::ReadBytes(Offset from, Offset end, uint64_t max_bytes) {
  storage::ReadOptions read;
  read.offset = from;
  read.max_bytes = max_bytes;
  read.upper_bound = end;
  DOHLE_ASSIGN_OR_RETURN(const storage::ReadResult result, log_->Read(read));
  return storage::ReadIntoMemory(result.records);
}

StatusOr<Offset> MetadataStore::Read(Offset from, Offset end, uint64_t max_bytes, const Sink& sink) {
  DOHLE_CHECK(from < end);
  // A read up to `end` could not distinguish a batch that contains `end` from a missing batch.
  DOHLE_ASSIGN_OR_RETURN(const std::string bytes, ReadBytes(from, end_offset(), max_bytes));
  Offset next = from;
  kafka::BatchCursor cursor(bytes);
  while (const std::optional<kafka::RecordBatchView> batch = cursor.Next()) {
    // The read can return a batch that ends before `from`.
    if (batch->last_offset() < next) continue;
    // Only a damaged batch extends beyond the log, and no caller may wait for that.
    if (batch->base_offset() >= end || batch->next_offset() > end_offset()) break;
    if (batch->next_offset() > end) return next;
    DOHLE_RETURN_IF_ERROR(sink(*batch));
    next = batch->next_offset();
  }
  if (next == from) {
    return DataLossError("{}: there is no complete batch at offset {}", directory_, next.value());
  }
  return next;
}

Status MetadataStore::ReadLatestSnapshot(LogReplay* replay) {
  if (snapshots_.empty()) return OkStatus();
  return ReadSnapshot(file_system_, {snapshots_.back(), SnapshotPath(snapshots_.back())}, replay);
}

void MetadataStore::AddSnapshot(const raft::OffsetAndEpoch& id) {
  if (snapshots_.empty() || snapshots_.back() < id) snapshots_.push_back(id);
}

std::string MetadataStore::SnapshotPath(const raft::OffsetAndEpoch& id) const {
  return env::JoinPath(directory_, SnapshotFileName(id));
}

Status MetadataStore::ResetLogToLatestSnapshot() {
  DOHLE_CHECK(!snapshots_.empty());
  const raft::OffsetAndEpoch& latest = snapshots_.back();
  const Status restarted = log_->TruncateFullyAndStartAt(latest.offset);
  const bool at_snapshot =
      log_->log_start_offset() == latest.offset && log_->log_end_offset() == latest.offset;
  // If there was no space for the new files, the next append creates them.
  if (!restarted.ok() && !(at_snapshot && IsTransientDiskError(restarted))) return restarted;
  DOHLE_CHECK(at_snapshot);
  return log_->AssignEpochStart(latest.epoch, latest.offset);
}

Status MetadataStore::DeleteOld(const std::vector<SnapshotFile>& snapshots,
                                const kafka::BrokerSettings& config, Offset high_watermark, int64_t now_ms) {
  DOHLE_CHECK(std::ranges::is_sorted(snapshots, {}, &SnapshotFile::id));
  uint64_t size = log_->size_bytes();
  for (const SnapshotFile& file : snapshots) size += file.size_bytes;
  for (size_t i = 0; i + 1 < snapshots.size(); ++i) {
    const bool too_large = config.metadata_max_retention_bytes >= 0 &&
                           size > static_cast<uint64_t>(config.metadata_max_retention_bytes);
    bool too_old = false;
    if (config.metadata_max_retention_ms >= 0) {
      DOHLE_ASSIGN_OR_RETURN(const int64_t written_ms, file_system_.ModifiedTimeMs(snapshots[i].path));
      too_old = now_ms - written_ms > config.metadata_max_retention_ms;
    }
    if (!too_large && !too_old) break;
    DOHLE_RETURN_IF_ERROR(file_system_.Remove(snapshots[i].path));
    std::erase(snapshots_, snapshots[i].id);
    const uint64_t log_size = log_->size_bytes();
    if (snapshots[i + 1].id.offset > log_->log_start_offset()) {
      DOHLE_RETURN_IF_ERROR(log_->AdvanceLogStartOffset(snapshots[i + 1].id.offset));
      DOHLE_RETURN_IF_ERROR(log_->ApplyRetention(now_ms, high_watermark).status());
      for (const std::string& path : log_->TakeDeletedFiles()) {
        DOHLE_RETURN_IF_ERROR(file_system_.Remove(path));
      }
    }
    size -= snapshots[i].size_bytes + (log_size - log_->size_bytes());
  }
  return OkStatus();
}

StatusOr<raft::ElectionState> MetadataStore::ReadElection() {
  const std::string path = env::JoinPath(directory_, kQuorumState);
  if (!file_system_.Exists(path)) return raft::ElectionState();
  DOHLE_ASSIGN_OR_RETURN(const std::string content, file_system_.ReadFileToString(path));
  StatusOr<raft::ElectionState> state = raft::ParseQuorumState(content);
  if (state.ok()) return state;
  return MakeStatus(
      state.status().code(),
      "{}: {}. The file only records this node's last vote. Wait until the other voters, if there "
      "are any, have a leader, then delete the file and start this node again",
      path, Message(state.status()));
}

Status MetadataStore::WriteElection(const raft::ElectionState& state, int16_t kraft_version) {
  return file_system_.WriteFileAtomically(env::JoinPath(directory_, kQuorumState),
                                          raft::FormatQuorumState(state, kraft_version));
}

}  // namespace dohle::metadata
