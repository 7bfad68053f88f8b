#include "broker/format/metadata_directory.h"

#include <algorithm>

#include "broker/server/config/environment.h"
#include "broker/storage/files/partition_directory.h"
#include "broker/storage/registry/log_directory.h"
#include "lib/base/log.h"

namespace dohle {
namespace {

bool HasSeparateMetadataDirectory(const server::BrokerConfig& config) {
  return std::ranges::count(config.log_dirs, config.metadata_log_dir) == 0;
}

Status CheckDataDirectory(env::FileSystem& file_system, const std::string& path,
                          const std::string& metadata_path, const storage::MetaProperties& metadata) {
  // The log registry reports a directory that cannot be read, and takes it offline.
  const StatusOr<storage::MetaProperties> data = storage::ReadMetaProperties(file_system, path);
  if (!data.ok()) return OkStatus();
  if (data->cluster_id != metadata.cluster_id || data->node_id != metadata.node_id) {
    return FailedPreconditionError(
        "{} belongs to node {} of cluster {}, but {} belongs to node {} of cluster {}. Check "
        "log.dirs and metadata.log.dir.",
        metadata_path, metadata.node_id.value(), metadata.cluster_id, path, data->node_id.value(),
        data->cluster_id);
  }
  const std::string misplaced = env::JoinPath(path, storage::kMetadataPartition);
  if (!file_system.Exists(misplaced)) return OkStatus();
  return FailedPreconditionError(
      "Found a metadata log in {}, but the metadata directory is {}. Set metadata.log.dir to "
      "{}, or move the metadata log.",
      misplaced, metadata_path, path);
}

// The only voter cannot fetch a missing metadata log from another node. It would start an empty cluster.
Status CheckMetadataLogIsNotMissing(env::FileSystem& file_system, const server::BrokerConfig& config) {
  const bool only_voter =
      config.quorum.standalone || (config.controller_role && config.quorum.voters.size() == 1);
  if (!only_voter || file_system.Exists(env::JoinPath(config.metadata_log_dir, storage::kMetadataPartition)))
    return OkStatus();
  for (const std::string& path : config.log_dirs) {
    const auto entries = file_system.List(path);
    if (!entries.ok()) continue;
    for (const env::DirectoryEntry& entry : *entries) {
      if (!entry.is_directory || !storage::ParsePartitionDirectoryName(entry.name)) continue;
      return FailedPreconditionError(
          "{} holds partitions, but {} holds no metadata log. Set metadata.log.dir to the "
          "directory that contains {}.",
          path, config.metadata_log_dir, storage::kMetadataPartition);
    }
  }
  return OkStatus();
}

}  // namespace

std::vector<std::string> StorageDirectories(const server::BrokerConfig& config) {
  std::vector<std::string> directories = config.log_dirs;
  // If formatting is interrupted, the next start can add data directories, but not the metadata directory.
  if (HasSeparateMetadataDirectory(config)) directories.insert(directories.begin(), config.metadata_log_dir);
  return directories;
}

StatusOr<MetadataDirectory> OpenMetadataDirectory(env::FileSystem& file_system,
                                                  const server::LoadedConfig& loaded) {
  const server::BrokerConfig& config = loaded.config;
  const std::string& path = config.metadata_log_dir;
  MetadataDirectory directory;
  DOHLE_ASSIGN_OR_RETURN(directory.properties, storage::ReadMetaProperties(file_system, path));
  if (directory.properties.node_id != config.node_id) {
    return FailedPreconditionError("{} belongs to node.id {}, not to {}", path,
                                   directory.properties.node_id.value(), config.node_id.value());
  }
  for (const std::string& data_path : config.log_dirs) {
    if (data_path != path)
      DOHLE_RETURN_IF_ERROR(CheckDataDirectory(file_system, data_path, path, directory.properties));
  }
  DOHLE_RETURN_IF_ERROR(CheckMetadataLogIsNotMissing(file_system, config));
  if (HasSeparateMetadataDirectory(config)) {
    DOHLE_ASSIGN_OR_RETURN(directory.lock, file_system.Lock(env::JoinPath(path, storage::kLockFile)));
  }
  const std::string& configured_id = loaded.config.dohle_cluster_id;
  if (!configured_id.empty() && configured_id != server::kDefaultImageClusterId &&
      configured_id != directory.properties.cluster_id) {
    log::Warning(
        "config",
        "The configured cluster id {} is ignored, because {} is already formatted for the cluster {}.",
        configured_id, path, directory.properties.cluster_id);
  }
  return directory;
}

}  // namespace dohle
