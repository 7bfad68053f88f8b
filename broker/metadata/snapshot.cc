#include "broker/metadata/snapshot.h"

#include <algorithm>

#include "broker/metadata/image_writer.h"
#include "lib/base/check.h"
#include "lib/base/parse_number.h"

namespace dohle::metadata {
namespace {

constexpr std::string_view kSuffix = ".checkpoint";
constexpr size_t kNameSize = 20 + 1 + 10 + kSuffix.size();
constexpr uint64_t kMaxSnapshotBytes = uint64_t{4} << 30;
constexpr size_t kBatchBytes = size_t{1} << 20;

}  // namespace

std::string SnapshotFileName(const raft::OffsetAndEpoch& id) {
  return fmt::format("{:020}-{:010}{}", id.offset.value(), id.epoch.value(), kSuffix);
}

std::optional<raft::OffsetAndEpoch> ParseSnapshotFileName(std::string_view name) {
  if (name.size() != kNameSize) return std::nullopt;
  const int64_t offset = ParseNumber<int64_t>(name.substr(0, 20)).value_or(-1);
  const int32_t epoch = ParseNumber<int32_t>(name.substr(21, 10)).value_or(-1);
  const raft::OffsetAndEpoch id{Offset(offset), LeaderEpoch(epoch)};
  if (offset < 0 || epoch < 0 || SnapshotFileName(id) != name) return std::nullopt;
  return id;
}

StatusOr<std::vector<SnapshotFile>> ListSnapshots(env::FileSystem& file_system,
                                                  const std::string& directory) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(directory));
  std::vector<SnapshotFile> snapshots;
  for (const env::DirectoryEntry& entry : entries) {
    const std::string path = env::JoinPath(directory, entry.name);
    const std::optional<raft::OffsetAndEpoch> id = ParseSnapshotFileName(entry.name);
    if (!id.has_value()) continue;
    DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                           file_system.Open(path, env::OpenMode::kReadOnly));
    DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
    snapshots.push_back({*id, path, size});
  }
  std::sort(snapshots.begin(), snapshots.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  return snapshots;
}

Status RemoveUnfinishedSnapshots(env::FileSystem& file_system, const std::string& directory) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(directory));
  for (const env::DirectoryEntry& entry : entries) {
    if (entry.name.find(kSuffix) == std::string::npos) continue;
    if (entry.name.ends_with(".part") || entry.name.ends_with(".deleted") || entry.name.ends_with(".tmp")) {
      DOHLE_RETURN_IF_ERROR(file_system.Remove(env::JoinPath(directory, entry.name)));
    }
  }
  return OkStatus();
}

Status ReadSnapshot(env::FileSystem& file_system, const SnapshotFile& file, LogReplay* replay) {
  DOHLE_CHECK(!replay->saw_header() && !replay->saw_footer());
  DOHLE_ASSIGN_OR_RETURN(const std::string bytes, file_system.ReadFileToString(file.path, kMaxSnapshotBytes));
  kafka::BatchCursor cursor(bytes);
  while (const std::optional<kafka::RecordBatchView> batch = cursor.Next()) {
    if (replay->saw_footer()) return DataLossError("{} has data after the snapshot footer", file.path);
    // The metadata in the snapshot at offset 0 is not committed. The first leader appends it to the log.
    const bool is_bootstrap = file.id == raft::OffsetAndEpoch() && !batch->is_control();
    const Status status = is_bootstrap ? kafka::CheckCrc(*batch) : replay->Apply(*batch);
    if (!status.ok()) return MakeStatus(status.code(), "{}: {}", file.path, Message(status));
  }
  if (!cursor.rest().empty() || !replay->saw_header() || !replay->saw_footer() || replay->in_transaction()) {
    return DataLossError("{} is not a complete snapshot", file.path);
  }
  replay->Advance({file.id.offset - 1, file.id.epoch, replay->snapshot_timestamp_ms()});
  return OkStatus();
}

StatusOr<std::string> EncodeSnapshot(LeaderEpoch epoch, const ControlState* control,
                                     int64_t last_timestamp_ms, const std::vector<std::string>& records,
                                     int64_t now_ms) {
  std::string bytes;
  kafka::BatchOptions options;
  options.base_offset = Offset(0);
  options.partition_leader_epoch = epoch;
  const auto add_batch = [&](bool is_control, const auto& fill) -> Status {
    options.control = is_control;
    kafka::RecordBatchBuilder batch(options);
    fill(&batch);
    DOHLE_CHECK(!batch.empty());
    options.base_offset = batch.next_offset();
    DOHLE_ASSIGN_OR_RETURN(const std::string encoded, batch.Build());
    bytes += encoded;
    return OkStatus();
  };
  DOHLE_RETURN_IF_ERROR(add_batch(true, [&](kafka::RecordBatchBuilder* batch) {
    AppendSnapshotHeader(last_timestamp_ms, now_ms, batch);
    if (control == nullptr || control->kraft_version == 0) return;
    AppendKraftVersionRecord(control->kraft_version, now_ms, batch);
    if (!control->voters.voters.empty()) AppendVotersRecord(control->voters, now_ms, batch);
  }));
  for (auto next = records.begin(); next != records.end();) {
    DOHLE_RETURN_IF_ERROR(add_batch(false, [&](kafka::RecordBatchBuilder* batch) {
      while (next != records.end() && batch->size() < kBatchBytes)
        batch->Append(now_ms, std::nullopt, *next++);
    }));
  }
  DOHLE_RETURN_IF_ERROR(add_batch(true, [&](auto* batch) { AppendSnapshotFooter(now_ms, batch); }));
  return bytes;
}

Status WriteSnapshot(env::FileSystem& file_system, const std::string& directory,
                     const raft::OffsetAndEpoch& id, const MetadataImage& image, const ControlState& control,
                     int64_t now_ms) {
  const std::string path = env::JoinPath(directory, SnapshotFileName(id));
  if (file_system.Exists(path)) return OkStatus();
  std::vector<std::string> records;
  WriteImage(image, [&](std::string framed) { records.push_back(std::move(framed)); });
  DOHLE_ASSIGN_OR_RETURN(
      const std::string bytes,
      EncodeSnapshot(id.epoch, &control, image.provenance.last_contained_log_time_ms, records, now_ms));
  return WriteSnapshotFile(file_system, path, bytes);
}

Status WriteSnapshotFile(env::FileSystem& file_system, const std::string& path, std::string_view bytes) {
  DOHLE_RETURN_IF_ERROR(file_system.WriteFileAtomically(path, bytes));
  return file_system.MakeReadOnly(path);
}

}  // namespace dohle::metadata
