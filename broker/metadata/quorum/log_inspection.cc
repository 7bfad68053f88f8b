#include "broker/metadata/quorum/log_inspection.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <vector>

#include "broker/metadata/control_records.h"
#include "broker/metadata/log_replay.h"
#include "broker/metadata/quorum/batch_checks.h"
#include "broker/metadata/snapshot.h"
#include "broker/storage/files/segment_place.h"
#include "broker/storage/segment/whole_batch_reader.h"
#include "lib/kafka/record.h"

namespace dohle::metadata {
namespace {

struct FileDefect {
  std::string description;    // It is empty if the file has no defect.
  bool more_follows = false;  // True if the defective batch is complete and is not the last one.
};

// Passes the batches of a file to `check`, and returns the first defect.
StatusOr<FileDefect> FindDefect(env::FileSystem& file_system, const std::string& path,
                                const std::function<Status(const kafka::RecordBatchView&)>& check) {
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                         file_system.Open(path, env::OpenMode::kReadOnly));
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  storage::WholeBatchReader reader(*file, 0, size);
  while (reader.position() < size) {
    const uint64_t position = reader.position();
    DOHLE_ASSIGN_OR_RETURN(const std::string_view bytes, reader.Next());
    const StatusOr<kafka::RecordBatchView> batch = kafka::RecordBatchView::Parse(bytes);
    const Status status = batch.ok() ? check(*batch) : batch.status();
    if (status.ok()) continue;
    return FileDefect{fmt::format("{} is damaged at byte {} ({})", path, position, Message(status)),
                      batch.ok() && reader.position() < size};
  }
  return FileDefect();
}

bool HoldsSnapshotFooter(const kafka::RecordBatchView& batch) {
  if (!batch.is_control()) return false;
  auto reader = kafka::RecordReader::Open(batch, kMaxBatchContentBytes);
  kafka::Record record;
  ControlState ignored;
  while (reader.ok() && reader->Next(&record)) {
    const auto mark = ApplyControlRecord(record.key.value_or(""), record.value.value_or(""), &ignored);
    if (mark.ok() && *mark == SnapshotMark::kFooter) return true;
  }
  return false;
}

StatusOr<std::string> FindSnapshotDamage(env::FileSystem& file_system, const std::string& path) {
  bool complete = false;
  const auto check = [&complete](const kafka::RecordBatchView& batch) -> Status {
    DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(batch));
    complete = HoldsSnapshotFooter(batch);
    return kafka::CheckHeader(batch);
  };
  DOHLE_ASSIGN_OR_RETURN(const FileDefect defect, FindDefect(file_system, path, check));
  if (complete || !defect.description.empty()) return defect.description;
  return fmt::format("{} is damaged, because the snapshot footer is missing", path);
}

// Describes the segments up to their first defect.
struct SegmentScan {
  std::optional<Offset> start;
  raft::OffsetAndEpoch end;
  FileDefect defect;
  bool wrong_epoch = false;  // True if the defect is the epoch of a batch that is otherwise intact.

  Status Add(const kafka::RecordBatchView& batch) {
    const LeaderEpoch epoch = batch.partition_leader_epoch();
    DOHLE_RETURN_IF_ERROR(CheckNextBatch(batch, {end.offset, std::min(epoch, end.epoch)}));
    // The checksum does not cover the epoch, but every epoch begins with a LeaderChange record.
    wrong_epoch = epoch < end.epoch || (epoch > end.epoch && !batch.is_control() && end.offset != *start);
    if (wrong_epoch) {
      return DataLossError("a batch with epoch {} cannot follow one with epoch {}", epoch.value(),
                           end.epoch.value());
    }
    end = {batch.next_offset(), epoch};
    return OkStatus();
  }
};

StatusOr<SegmentScan> ScanSegments(env::FileSystem& file_system, const std::string& directory) {
  SegmentScan scan;
  const auto add = [&scan](const kafka::RecordBatchView& batch) { return scan.Add(batch); };
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(directory));
  for (const env::DirectoryEntry& entry : entries) {
    const std::optional<storage::SegmentFileParts> parts = storage::ParseSegmentFileName(entry.name);
    if (!parts || parts->suffix != storage::kLogSuffix) continue;
    if (!scan.start) scan.start = scan.end.offset = parts->base_offset;
    DOHLE_ASSIGN_OR_RETURN(scan.defect, FindDefect(file_system, env::JoinPath(directory, entry.name), add));
    if (!scan.defect.description.empty()) break;
  }
  return scan;
}

std::string FindLogDamage(const std::string& directory, const SegmentScan& scan,
                          const raft::OffsetAndEpoch& snapshot, const raft::OffsetAndEpoch& synced) {
  if (scan.start && *scan.start > snapshot.offset) {
    return fmt::format("The log in {} begins at offset {}, but no snapshot covers the earlier records",
                       directory, scan.start->value());
  }
  if (scan.end == synced || (scan.end.offset > synced.offset && scan.end.epoch >= synced.epoch)) return "";
  // A fetched snapshot replaces the log before the progress file is updated.
  if (snapshot.offset >= synced.offset || snapshot.epoch > synced.epoch) return "";
  if (!scan.defect.description.empty()) return scan.defect.description;
  return fmt::format("The log in {} ends at offset {} in epoch {}, but it had reached offset {} in epoch {}",
                     directory, scan.end.offset.value(), scan.end.epoch.value(), synced.offset.value(),
                     synced.epoch.value());
}

}  // namespace

StatusOr<LogInspection> InspectLog(env::FileSystem& file_system, const std::string& directory,
                                   std::optional<raft::OffsetAndEpoch> synced) {
  LogInspection found;
  raft::OffsetAndEpoch snapshot;
  SegmentScan scan;
  // FileSystem::Exists() would make a failing disk look like a lost directory.
  if (!absl::IsNotFound(file_system.List(directory).status())) {
    DOHLE_ASSIGN_OR_RETURN(const std::vector<SnapshotFile> snapshots, ListSnapshots(file_system, directory));
    if (!snapshots.empty()) {
      snapshot = snapshots.back().id;
      DOHLE_ASSIGN_OR_RETURN(found.damage, FindSnapshotDamage(file_system, snapshots.back().path));
    }
    DOHLE_ASSIGN_OR_RETURN(scan, ScanSegments(file_system, directory));
  }
  found.empty = snapshot.offset == Offset(0) && scan.end.offset == Offset(0);
  if (found.damage.empty())
    found.damage = FindLogDamage(directory, scan, snapshot, synced.value_or(raft::OffsetAndEpoch()));
  if (scan.wrong_epoch || (!synced && scan.defect.more_follows)) found.suspicion = scan.defect.description;
  return found;
}

raft::ElectionState ReconcileElection(const raft::ElectionState& stored, const raft::ElectionState& copy,
                                      const raft::ReplicaKey& local) {
  const bool decided = copy.voted.has_value() || copy.leader_id != kNoNode;
  if (stored.epoch < copy.epoch || (stored.epoch == copy.epoch && decided)) return copy;
  // A leader has voted for itself, although quorum-state no longer records that vote.
  return {stored.epoch, kNoNode, stored.leader_id == local.id ? std::optional(local) : stored.voted};
}

}  // namespace dohle::metadata
