#include "broker/migrate/local_inspection.h"

#include <utility>

#include "broker/server/config/config_issues.h"
#include "broker/server/config/properties.h"
#include "broker/storage/files/partition_directory.h"
#include "broker/storage/files/segment_place.h"
#include "broker/storage/old_messages.h"
#include "lib/base/java_text.h"

namespace dohle::migrate {
namespace {

// Only the first batch is read, because old records precede new ones unless the format was lowered.
StatusOr<bool> StartsWithOldRecords(env::FileSystem& file_system, const std::string& path) {
  const auto file = file_system.Open(path, env::OpenMode::kReadOnly);
  if (absl::IsNotFound(file.status())) return false;  // The running broker has just deleted the segment.
  DOHLE_RETURN_IF_ERROR(file.status());
  std::string head(storage::kMagicPosition + 1, '\0');
  DOHLE_ASSIGN_OR_RETURN(const size_t size, (*file)->ReadAt(0, head.data(), head.size()));
  // A preallocated segment consists of zeros.
  return size == head.size() && head.find_first_not_of('\0') != std::string::npos &&
         (head.back() == 0 || head.back() == 1);
}

// Returns the value for OldRecords::end_offset, or nullopt if the partition has no old records.
StatusOr<std::optional<int64_t>> EndOfOldRecords(env::FileSystem& file_system, const std::string& directory) {
  std::optional<int64_t> end_offset;
  const auto entries = file_system.List(directory);
  if (absl::IsNotFound(entries.status())) return end_offset;
  DOHLE_RETURN_IF_ERROR(entries.status());
  for (const env::DirectoryEntry& entry : *entries) {
    const auto segment = storage::ParseSegmentFileName(entry.name);
    if (!segment || segment->suffix != storage::kLogSuffix) continue;
    if (end_offset == -1) end_offset = segment->base_offset.value();
    DOHLE_ASSIGN_OR_RETURN(const bool old,
                           StartsWithOldRecords(file_system, env::JoinPath(directory, entry.name)));
    if (old) end_offset = -1;
  }
  return end_offset;
}

Status FindOldRecords(env::FileSystem& file_system, const std::string& log_dir, LocalNode& node) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(log_dir));
  for (const env::DirectoryEntry& entry : entries) {
    const auto name = storage::ParsePartitionDirectoryName(entry.name);
    if (!entry.is_directory || !name || name->kind != storage::PartitionDirectoryKind::kCurrent) continue;
    DOHLE_ASSIGN_OR_RETURN(const std::optional<int64_t> end_offset,
                           EndOfOldRecords(file_system, env::JoinPath(log_dir, entry.name)));
    if (end_offset) node.old_records.push_back({name->partition, *end_offset});
  }
  return OkStatus();
}

}  // namespace

StatusOr<LocalNode> InspectLocalNode(env::Env& env, const server::ConfigSources& sources,
                                     const StartupCheck& check_startup) {
  LocalNode node;
  // A syntax error is also the error of LoadConfigSources() below.
  server::ConfigMap file = server::ParseProperties(sources.file_text).value_or(server::ConfigMap());
  for (const server::AddedSetting& setting : sources.settings) file[setting.key] = setting.value;
  node.file.insert(file.begin(), file.end());
  for (const char* key : {"broker.id", "node.id"}) {
    if (const auto id = ParseJavaInt(JavaTrim(file[key]))) node.id = NodeId(*id);
  }
  const StatusOr<server::LoadedConfig> loaded = server::LoadConfigSources(sources);
  const Status startable = loaded.ok() ? check_startup(*loaded) : loaded.status();
  node.start_error = Message(startable);
  if (loaded.ok()) node.id = loaded->config.node_id;
  // The logs are also searched after a mistake in the file, so that one run reports as much as possible. The
  // directories may then be wrong, so it is no error if they cannot be read.
  const server::BrokerConfig config =
      loaded.ok() ? loaded->config : server::CheckBrokerConfig(std::move(file)).loaded.config;
  if (!config.broker_role) return node;
  for (const std::string& log_dir : config.log_dirs) {
    const Status status = FindOldRecords(env.file_system, log_dir, node);
    if (status.ok() || !loaded.ok()) continue;
    return FailedPreconditionError(
        "Failed to read the log directory {}: {}. Run the check on the node that uses {}, as the "
        "user that owns the directory.",
        log_dir, Message(status), sources.file_name);
  }
  return node;
}

}  // namespace dohle::migrate
