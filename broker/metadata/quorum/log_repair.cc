#include "broker/metadata/quorum/log_repair.h"

#include <memory>
#include <optional>
#include <vector>

#include "broker/metadata/quorum/batch_checks.h"
#include "broker/metadata/quorum/metadata_store.h"
#include "broker/raft/json_object.h"
#include "broker/storage/file_names.h"
#include "broker/storage/whole_batch_reader.h"
#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::metadata {
namespace {

constexpr std::string_view kCheckpointFile = "committed-offset";
constexpr std::string_view kRepairFile = "repair-in-progress";
constexpr std::string_view kDamagedDirectory = "damaged";

// Verifies the batches of a file, and returns a description of the first defect or an empty string. For a
// segment, `log_end` is the end of the previous segment and advances over the intact batches. For a snapshot,
// it is null.
StatusOr<std::string> FindDefect(env::FileSystem& file_system, const std::string& path,
                                 raft::OffsetAndEpoch* log_end) {
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                         file_system.Open(path, env::OpenMode::kReadOnly));
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  storage::WholeBatchReader reader(*file, 0, size);
  while (reader.position() < size) {
    const uint64_t position = reader.position();
    DOHLE_ASSIGN_OR_RETURN(const std::string_view bytes, reader.Next());
    const StatusOr<kafka::RecordBatchView> batch = kafka::RecordBatchView::Parse(bytes);
    Status status = batch.status();
    if (status.ok()) status = log_end == nullptr ? kafka::CheckCrc(*batch) : CheckNextBatch(*batch, *log_end);
    if (!status.ok()) return fmt::format("{} is damaged at byte {} ({})", path, position, Message(status));
    if (log_end != nullptr) *log_end = {batch->next_offset(), batch->partition_leader_epoch()};
  }
  return std::string();
}

}  // namespace

LogRepair::LogRepair(const MetadataLogOptions& options)
    : options_(options), directory_(env::JoinPath(options.log_dir, kMetadataLogDirectory)) {}

std::string LogRepair::PathOf(std::string_view name) const { return env::JoinPath(directory_, name); }

Status LogRepair::CheckAndPrepare() {
  DOHLE_CHECK(!in_progress_);
  env::FileSystem& file_system = *options_.file_system;
  if (!file_system.Exists(directory_)) return OkStatus();
  // An interrupted repair starts again, because the interruption may have left some of the old files.
  if (!file_system.Exists(PathOf(kRepairFile))) {
    DOHLE_RETURN_IF_ERROR(ReadCheckpoint());
    DOHLE_ASSIGN_OR_RETURN(const std::string damage, FindDamage());
    if (damage.empty()) return OkStatus();
    if (!CanFetchAgain()) {
      return MakeStatus(
          StatusCode::kDataLoss,
          "{}. This node cannot fetch the metadata again, because it does not know of enough other voters to "
          "elect a leader without it. Replace {} with a backup or with a copy from a stopped controller that "
          "is up to date, but keep this node's quorum-state file. If there is no such copy and the damaged "
          "file is a .log file, deleting {} lets the node start and loses all metadata changes after the "
          "damage",
          damage, directory_, PathOf(kCheckpointFile));
    }
    log::Error(kLogModule, "{}. Moving the metadata log to {} and fetching it again from the quorum.", damage,
               PathOf(kDamagedDirectory));
    DOHLE_RETURN_IF_ERROR(file_system.RemoveRecursively(PathOf(kDamagedDirectory)));
    DOHLE_RETURN_IF_ERROR(file_system.WriteFileAtomically(PathOf(kRepairFile), damage));
  }
  DOHLE_RETURN_IF_ERROR(MoveFilesToDamagedDirectory());
  checkpoint_ = {};
  in_progress_ = true;
  log::Warning(
      kLogModule,
      "This node does not take part in elections until it has fetched the metadata log again. If a "
      "majority of the controllers is in this state, no leader can be elected. In that case, stop this "
      "node and the most up-to-date intact controller, replace the files in {} with that controller's "
      "files, but keep this node's quorum-state file, and delete {}. Metadata changes that the intact "
      "controller had not received are then lost.",
      directory_, PathOf(kRepairFile));
  return OkStatus();
}

Status LogRepair::ReadCheckpoint() {
  const std::string path = PathOf(kCheckpointFile);
  if (!options_.file_system->Exists(path)) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const std::string text, options_.file_system->ReadFileToString(path));
  const StatusOr<raft::JsonObject> json = raft::ParseJsonObject(text);
  if (!json.ok()) {
    log::Warning(kLogModule, "Ignoring {} because it is not valid JSON. It will be written again.", path);
    return OkStatus();
  }
  checkpoint_ = {Offset(json->Int("committedOffset").value_or(0)), json->Int("voters").value_or(0),
                 json->Int("otherVoters").value_or(0)};
  return OkStatus();
}

StatusOr<std::string> LogRepair::FindDamage() const {
  env::FileSystem& file_system = *options_.file_system;
  DOHLE_ASSIGN_OR_RETURN(const std::vector<SnapshotFile> snapshots, ListSnapshots(file_system, directory_));
  if (!snapshots.empty()) {
    DOHLE_ASSIGN_OR_RETURN(std::string defect, FindDefect(file_system, snapshots.back().path, nullptr));
    if (!defect.empty()) return defect;
  }
  const Offset committed = checkpoint_.committed_offset;
  if (committed <= Offset(0)) return std::string();
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(directory_));
  std::optional<raft::OffsetAndEpoch> log_end;
  for (const env::DirectoryEntry& entry : entries) {
    const std::optional<storage::SegmentFileParts> parts = storage::ParseSegmentFileName(entry.name);
    if (!parts || parts->suffix != storage::kLogSuffix) continue;
    if (!log_end) log_end = raft::OffsetAndEpoch{parts->base_offset, LeaderEpoch(0)};
    DOHLE_ASSIGN_OR_RETURN(std::string defect, FindDefect(file_system, PathOf(entry.name), &*log_end));
    if (log_end->offset >= committed) return std::string();
    if (!defect.empty()) return defect;
  }
  if (!snapshots.empty() && snapshots.back().id.offset >= committed) return std::string();
  return fmt::format("The log in {} ends at offset {}, although it was committed up to offset {}", directory_,
                     log_end ? log_end->offset.value() : 0, committed.value());
}

bool LogRepair::CanFetchAgain() const {
  const auto static_voters = static_cast<int64_t>(options_.static_voters.voters.size());
  if (options_.transport == nullptr || (static_voters == 0 && options_.bootstrap_servers.empty()))
    return false;
  if (!options_.is_controller) return true;
  if (checkpoint_.voters > 0) return checkpoint_.other_voters > checkpoint_.voters / 2;
  return static_voters - 1 > static_voters / 2;
}

Status LogRepair::MoveFilesToDamagedDirectory() {
  env::FileSystem& file_system = *options_.file_system;
  const std::string damaged = PathOf(kDamagedDirectory);
  DOHLE_RETURN_IF_ERROR(file_system.CreateDirectories(damaged));
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(directory_));
  for (const env::DirectoryEntry& entry : entries) {
    // The node must remember its epoch and its vote.
    if (entry.is_directory || entry.name == "quorum-state" || entry.name == kRepairFile) continue;
    const std::string target = env::JoinPath(damaged, entry.name);
    // If the target exists, it is the original, and this file comes from an interrupted repair.
    DOHLE_RETURN_IF_ERROR(file_system.Exists(target) ? file_system.Remove(PathOf(entry.name))
                                                     : file_system.Rename(PathOf(entry.name), target));
  }
  DOHLE_RETURN_IF_ERROR(file_system.SyncDirectory(damaged));
  return file_system.SyncDirectory(directory_);
}

Status LogRepair::Finish() {
  DOHLE_CHECK(in_progress_);
  DOHLE_RETURN_IF_ERROR(options_.file_system->Remove(PathOf(kRepairFile)));
  DOHLE_RETURN_IF_ERROR(options_.file_system->SyncDirectory(directory_));
  in_progress_ = false;
  log::Info(kLogModule, "The metadata log is repaired. The damaged files in {} can be deleted.",
            PathOf(kDamagedDirectory));
  return OkStatus();
}

Status LogRepair::CheckTruncation(Offset offset) const {
  if (offset >= checkpoint_.committed_offset) return OkStatus();
  return MakeStatus(
      StatusCode::kDataLoss,
      "The leader of the metadata quorum lacks the committed records from offset {} to offset {}, which this "
      "node has. The controllers may have started with empty directories, so check their log.dirs and "
      "metadata.log.dir. If the records are permanently lost, remove {} to accept the leader's metadata. "
      "Partitions that the leader does not know are then renamed as stray logs",
      offset.value(), checkpoint_.committed_offset.value(), directory_);
}

bool LogRepair::Advance(const Checkpoint& checkpoint) {
  DOHLE_CHECK(0 <= checkpoint.other_voters && checkpoint.other_voters <= checkpoint.voters);
  if (in_progress_ || checkpoint.committed_offset < checkpoint_.committed_offset) return false;
  if (checkpoint.committed_offset == checkpoint_.committed_offset && !last_write_failed_) return false;
  checkpoint_ = checkpoint;
  return true;
}

Status LogRepair::Write(const Checkpoint& checkpoint) {
  Status written = options_.file_system->WriteFileAtomically(
      PathOf(kCheckpointFile),
      fmt::format(R"({{"committedOffset":{},"voters":{},"otherVoters":{}}})",
                  checkpoint.committed_offset.value(), checkpoint.voters, checkpoint.other_voters));
  last_write_failed_ = !written.ok();
  return written;
}

}  // namespace dohle::metadata
