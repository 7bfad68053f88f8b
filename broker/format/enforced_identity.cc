#include "broker/format/enforced_identity.h"

#include <algorithm>

#include "broker/storage/files/own_files.h"
#include "broker/storage/registry/log_directory.h"
#include "broker/storage/registry/meta_properties.h"
#include "lib/base/log.h"
#include "lib/kafka/foreign_directory.h"

namespace dohle {
namespace {

// Formatting writes this snapshot, which holds no committed record.
constexpr std::string_view kInitialSnapshot = "00000000000000000000-0000000000.checkpoint";

// Returns true if `directory` certainly holds neither a partition nor a metadata record.
bool HoldsNoData(env::FileSystem& file_system, const std::string& directory) {
  const auto entries = file_system.List(directory);
  if (!entries.ok()) return absl::IsNotFound(entries.status());
  return std::ranges::all_of(*entries, [&](const env::DirectoryEntry& entry) {
    const std::string path = env::JoinPath(directory, entry.name);
    if (entry.is_directory)
      return entry.name == storage::kMetadataPartition && HoldsNoData(file_system, path);
    if (entry.name.ends_with(".log"))
      return file_system.ReadFileToString(path, 1).value_or("unknown").empty();
    const bool snapshot = entry.name.starts_with('0') && entry.name.ends_with(".checkpoint");
    return !snapshot || entry.name == kInitialSnapshot;
  });
}

// meta.properties is removed last, so that the next start completes an interrupted call.
Status Unformat(env::FileSystem& file_system, const std::string& directory) {
  DOHLE_ASSIGN_OR_RETURN(const auto lock, file_system.Lock(env::JoinPath(directory, storage::kLockFile)));
  const std::string properties = env::JoinPath(directory, storage::kMetaPropertiesFile);
  DOHLE_RETURN_IF_ERROR(
      storage::RemoveOwnFiles(file_system, env::JoinPath(directory, storage::kMetadataPartition)));
  if (file_system.Exists(properties + ".copy"))
    DOHLE_RETURN_IF_ERROR(file_system.Remove(properties + ".copy"));
  DOHLE_RETURN_IF_ERROR(file_system.SyncDirectory(directory));
  return file_system.Remove(properties);
}

}  // namespace

Status EnforceIdentity(env::FileSystem& file_system, const std::vector<std::string>& directories,
                       const std::string& cluster_id, NodeId node_id) {
  for (const std::string& directory : directories) {
    const StatusOr<storage::MetaProperties> found = storage::ReadMetaProperties(file_system, directory);
    if (!found.ok() || (found->cluster_id == cluster_id && found->node_id == node_id)) continue;
    if (!std::ranges::all_of(directories,
                             [&](const std::string& path) { return HoldsNoData(file_system, path); })) {
      return FailedPreconditionError(
          "{}, because this is node {} of cluster {}. Mount the right volume or an empty one.",
          kafka::FormatForeignDirectory({directory, found->node_id.value(), found->cluster_id}),
          node_id.value(), cluster_id);
    }
    log::Info("broker",
              "{} was formatted for the cluster {} but has never been used, so it is formatted again.",
              directory, found->cluster_id);
    DOHLE_RETURN_IF_ERROR(Unformat(file_system, directory));
  }
  return OkStatus();
}

}  // namespace dohle
