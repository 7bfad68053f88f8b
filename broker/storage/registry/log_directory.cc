#include "broker/storage/registry/log_directory.h"

#include <fmt/format.h>

#include <charconv>
#include <functional>

#include "broker/storage/files/damage.h"
#include "broker/storage/files/own_files.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

// Extracts the epoch from text such as {"version":0,"brokerEpoch":13}. Other fields, whitespace and the order
// of the fields are ignored.
BrokerEpoch ParseBrokerEpoch(std::string_view json) {
  constexpr std::string_view kKey = "\"brokerEpoch\"";
  size_t at = json.find(kKey);
  if (at == std::string_view::npos) return BrokerEpoch(-1);
  at = json.find_first_of("-0123456789", at + kKey.size());
  if (at == std::string_view::npos) return BrokerEpoch(-1);
  int64_t epoch = -1;
  std::from_chars(json.data() + at, json.data() + json.size(), epoch);
  return BrokerEpoch(epoch);
}

Uuid ParseIncarnation(std::string_view json) {
  constexpr std::string_view kKey = "\"incarnationId\":\"";
  constexpr size_t kTextSize = 22;
  const size_t at = json.find(kKey);
  if (at == std::string_view::npos) return Uuid();
  return Uuid::Parse(json.substr(at + kKey.size(), kTextSize)).value_or(Uuid());
}

}  // namespace

StatusOr<std::unique_ptr<LogDirectory>> LogDirectory::Open(env::FileSystem& file_system,
                                                           const std::string& path) {
  auto directory = std::unique_ptr<LogDirectory>(new LogDirectory(file_system, path));
  DOHLE_ASSIGN_OR_RETURN(directory->properties_, ReadMetaProperties(file_system, path));
  DOHLE_ASSIGN_OR_RETURN(directory->lock_, file_system.Lock(env::JoinPath(path, kLockFile)));
  auto whole = file_system.OpenSyncer(path);
  if (whole.ok()) directory->whole_file_system_ = *std::move(whole);
  DOHLE_ASSIGN_OR_RETURN(directory->recovery_points_, directory->ReadLenient(kRecoveryPointCheckpoint));
  DOHLE_ASSIGN_OR_RETURN(directory->log_start_offsets_, directory->ReadLenient(kLogStartCheckpoint));
  DOHLE_RETURN_IF_ERROR(directory->ReadManifest());
  // This removes the mark, so it comes after the manifest, which may refuse the directory.
  DOHLE_RETURN_IF_ERROR(directory->ReadCleanShutdownMark());
  return directory;
}

Status LogDirectory::ReadManifest() {
  const std::string path = env::JoinPath(path_, kLogManifestFile);
  const StatusOr<std::string> bytes = file_system_.ReadFileToString(path, UINT64_MAX);
  StatusOr<LogManifest> manifest = bytes.ok() ? ParseLogManifest(*bytes) : bytes.status();
  knows_its_logs_ = manifest.ok() || !recovery_points_.empty();
  if (manifest.ok()) manifest_ = std::move(*manifest);
  if (!IndicatesDamage(manifest.status())) return manifest.status();
  if (bytes.ok())
    log::Warning("storage", "Verifying the logs against their batches, because {} is corrupt: {}", path,
                 Message(manifest.status()));
  return OkStatus();
}

void LogDirectory::ForgetPreviousProcess() {
  previous_broker_epoch_ = BrokerEpoch(-1);
  unacknowledged_incarnation_ = Uuid();
}

std::optional<Offset> LogDirectory::ConfirmOffset(const TopicPartition& partition,
                                                  std::optional<Offset> stored,
                                                  std::optional<Offset> PartitionCheckpoint::* field) const {
  const auto entry = manifest_.find(partition);
  if (entry == manifest_.end() || OffsetOf(recovery_points_, partition) > entry->second.recovery_point)
    return stored;
  const std::optional<Offset>& confirmed = entry->second.*field;
  return stored ? std::optional(std::min(*stored, confirmed.value_or(Offset(0)))) : confirmed;
}

StatusOr<OffsetCheckpoint> LogDirectory::ReadHighWatermarks() const {
  DOHLE_ASSIGN_OR_RETURN(OffsetCheckpoint offsets, ReadLenient(kHighWatermarkCheckpoint));
  for (const auto& [partition, entry] : manifest_) {
    if (const auto confirmed =
            ConfirmOffset(partition, OffsetOf(offsets, partition), &PartitionCheckpoint::high_watermark))
      offsets[partition] = *confirmed;
  }
  return offsets;
}

Status LogDirectory::ReadCleanShutdownMark() {
  const std::string path = env::JoinPath(path_, kCleanShutdownFile);
  auto content = file_system_.ReadFileToString(path);
  if (content.status().code() == StatusCode::kNotFound) return OkStatus();
  if (!content.ok()) return content.status();
  clean_shutdown_ = true;
  previous_broker_epoch_ = ParseBrokerEpoch(*content);
  unacknowledged_incarnation_ = ParseIncarnation(*content);
  DOHLE_RETURN_IF_ERROR(file_system_.Remove(path));
  return file_system_.SyncDirectory(path_);
}

// Treats a corrupt checkpoint as empty, so that it does not prevent the broker from starting. An I/O error
// of the device is returned.
StatusOr<OffsetCheckpoint> LogDirectory::ReadLenient(std::string_view name) const {
  auto offsets = ReadOffsetCheckpoint(file_system_, env::JoinPath(path_, name));
  if (!IndicatesDamage(offsets.status())) return offsets;
  log::Warning("storage", "Ignoring a corrupt checkpoint file: {}", Message(offsets.status()));
  return OffsetCheckpoint();
}

StatusOr<std::vector<StoredPartition>> LogDirectory::ListPartitions() const {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system_.List(path_));
  std::vector<StoredPartition> partitions;
  for (const env::DirectoryEntry& entry : entries) {
    if (!entry.is_directory || entry.name == kMetadataPartition) continue;
    auto name = ParsePartitionDirectoryName(entry.name);
    const bool is_log = name && name->kind != PartitionDirectoryKind::kStray;
    if (!name || (is_log && IsForeignDirectory(file_system_, env::JoinPath(path_, entry.name)))) {
      log::Warning("storage", "Skipping {} because it is not a partition directory.",
                   env::JoinPath(path_, entry.name));
      continue;
    }
    partitions.push_back({std::move(name->partition), name->kind, env::JoinPath(path_, entry.name)});
  }
  return partitions;
}

Status LogDirectory::WriteIfChanged(std::string_view name, const std::string& text) {
  const size_t hash = std::hash<std::string>()(text);
  const auto written = written_.find(name);
  if (written != written_.end() && written->second == hash) return OkStatus();
  written_.erase(name);  // If the write fails, the content of the file is unknown.
  DOHLE_RETURN_IF_ERROR(file_system_.WriteFileAtomically(env::JoinPath(path_, name), text));
  written_.emplace(name, hash);
  return OkStatus();
}

void LogDirectory::KeepCheckpointsOf(const TopicPartition& partition) {
  PartitionCheckpoint& kept = unloaded_[partition];
  kept.partition = partition;
  kept.log_start_offset = OffsetOf(log_start_offsets_, partition);
  const StatusOr<OffsetCheckpoint> high_watermarks = ReadHighWatermarks();
  if (high_watermarks.ok()) kept.high_watermark = OffsetOf(*high_watermarks, partition);
  const StatusOr<OffsetCheckpoint> cleaned = ReadCleanerOffsets();
  if (cleaned.ok()) kept.cleaned_to = OffsetOf(*cleaned, partition);
}

Status LogDirectory::WriteCheckpoints(const std::vector<PartitionCheckpoint>& partitions) {
  OffsetCheckpoint recovery_points;
  OffsetCheckpoint log_starts;
  OffsetCheckpoint high_watermarks;
  OffsetCheckpoint cleaned;
  // The partitions are usually sorted, so the hint saves the search.
  const auto set = [](OffsetCheckpoint& offsets, const TopicPartition& name, std::optional<Offset> offset) {
    if (offset) offsets.insert_or_assign(offsets.end(), name, *offset);
  };
  const auto add = [&](const PartitionCheckpoint& partition) {
    set(log_starts, partition.partition, partition.log_start_offset);
    set(high_watermarks, partition.partition, partition.high_watermark);
    set(cleaned, partition.partition, partition.cleaned_to);
  };
  // Logs that could not be loaded get no recovery point, so that the next start recovers them.
  std::vector<const PartitionCheckpoint*> listed;
  for (const auto& [name, partition] : unloaded_) {
    add(partition);
    if (const auto entry = manifest_.find(name); entry != manifest_.end()) listed.push_back(&entry->second);
  }
  for (const PartitionCheckpoint& partition : partitions) {
    if (partition.directory_id != properties_.directory_id) continue;
    set(recovery_points, partition.partition, partition.recovery_point);
    add(partition);
    listed.push_back(&partition);
  }
  // The manifest comes first, so that a crash cannot make it older than the checkpoints.
  DOHLE_RETURN_IF_ERROR(WriteIfChanged(kLogManifestFile, EncodeLogManifest(listed)));
  DOHLE_RETURN_IF_ERROR(WriteIfChanged(kRecoveryPointCheckpoint, EncodeOffsetCheckpoint(recovery_points)));
  DOHLE_RETURN_IF_ERROR(WriteIfChanged(kLogStartCheckpoint, EncodeOffsetCheckpoint(log_starts)));
  DOHLE_RETURN_IF_ERROR(file_system_.WriteFileAtomically(env::JoinPath(path_, kHighWatermarkCheckpoint),
                                                         EncodeOffsetCheckpoint(high_watermarks)));
  return WriteIfChanged(kCleanerCheckpoint, EncodeOffsetCheckpoint(cleaned));
}

Status LogDirectory::MarkCleanShutdown(BrokerEpoch broker_epoch, const Uuid& unacknowledged_incarnation) {
  std::string mark = fmt::format(R"({{"version":0,"brokerEpoch":{})", broker_epoch.value());
  if (!unacknowledged_incarnation.is_zero()) {
    mark += fmt::format(R"(,"incarnationId":"{}")", ToString(unacknowledged_incarnation));
  }
  return file_system_.WriteFileAtomically(env::JoinPath(path_, kCleanShutdownFile), mark + "}");
}

}  // namespace dohle::storage
