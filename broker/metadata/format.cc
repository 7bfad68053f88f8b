#include "broker/metadata/format.h"

#include <algorithm>
#include <set>

#include "broker/metadata/metadata_log.h"
#include "broker/metadata/record.h"
#include "broker/metadata/snapshot.h"
#include "broker/storage/registry/meta_properties.h"
#include "fmt/format.h"
#include "lib/base/check.h"
#include "lib/kafka/record.h"

namespace dohle::metadata {
namespace {

constexpr std::string_view kBootstrapCheckpoint = "bootstrap.checkpoint";

// Returns the enabled features in the order of their records. metadata.version comes first.
std::vector<std::pair<std::string, int16_t>> InRecordOrder(const std::map<std::string, int16_t>& levels) {
  const auto metadata_version = levels.find(std::string(kMetadataVersion));
  DOHLE_CHECK(metadata_version != levels.end());
  std::vector<std::pair<std::string, int16_t>> ordered{*metadata_version};
  for (const auto& [name, level] : levels) {
    if (name != kMetadataVersion && level > 0) ordered.emplace_back(name, level);
  }
  return ordered;
}

std::vector<std::string> FeatureRecords(const std::map<std::string, int16_t>& levels) {
  std::vector<std::string> records;
  for (const auto& [name, level] : InRecordOrder(levels)) {
    const kafka::FeatureLevelRecord record{.name = name, .feature_level = level};
    records.push_back(kafka::EncodeMetadataRecord(record, 0));
  }
  return records;
}

std::string DescribeBootstrap(const std::map<std::string, int16_t>& levels) {
  std::vector<std::string> records;
  for (const auto& [name, level] : InRecordOrder(levels)) {
    records.push_back(fmt::format(
        "ApiMessageAndVersion(FeatureLevelRecord(name='{}', featureLevel={}) at version 0)", name, level));
  }
  return fmt::format(
      "Bootstrap metadata: BootstrapMetadata(records=[{}], metadataVersionLevel={}, source=format command)",
      fmt::join(records, ", "), levels.at(std::string(kMetadataVersion)));
}

StatusOr<std::map<std::string, int16_t>> ChooseLevels(const FormatOptions& options) {
  if (MetadataVersionName(options.metadata_version).empty()) {
    return InvalidArgumentError("Unknown metadata.version {}", options.metadata_version);
  }
  if (!options.credential_records.empty() && options.metadata_version < kFirstMetadataVersionWithScram)
    return InvalidArgumentError("SCRAM is only supported in metadata.version 3.5-IV2 or later.");
  std::map<std::string, int16_t> levels = DefaultFeatureLevels(options.metadata_version);
  for (const auto& [name, level] : options.features) {
    const auto supported = BrokerSupportedFeatures().find(name);
    if (name == kMetadataVersion) {
      return InvalidArgumentError(
          "Use --release-version instead of --feature metadata.version=X to avoid ambiguity.");
    }
    if (supported == BrokerSupportedFeatures().end()) {
      std::string known;
      for (const auto& [feature, range] : BrokerSupportedFeatures())
        known += (known.empty() ? "" : ", ") + feature;
      return InvalidArgumentError("Unsupported feature: {}. Supported features are: {}", name, known);
    }
    if (level < supported->second.min || level > supported->second.max) {
      return InvalidArgumentError("No feature:{} with feature level {}", name, level);
    }
    if (name == kKraftVersion) continue;  // The way in which the voters are specified determines this level.
    levels[name] = level;
  }
  return levels;
}

raft::VoterSet InitialVoters(const FormatOptions& options, const DirectoryId& directory_id) {
  raft::VoterSet voters = options.initial_controllers;
  if (!options.controller_endpoints.empty())
    voters.voters = {{{options.node_id, directory_id}, options.controller_endpoints, 0, 1}};
  voters.Sort();
  return voters;
}

// Writes the initial snapshot of a quorum with kraft.version 1. Does nothing if there are no voters.
Status WriteVoters(env::FileSystem& file_system, const std::string& dir, const raft::VoterSet& voters,
                   int64_t now_ms) {
  if (voters.voters.empty()) return OkStatus();
  ControlState control{1, voters};
  DOHLE_ASSIGN_OR_RETURN(const std::string checkpoint,
                         EncodeSnapshot(LeaderEpoch(0), &control, now_ms, {}, now_ms));
  const std::string log_dir = env::JoinPath(dir, kMetadataLogDirectory);
  DOHLE_RETURN_IF_ERROR(CreateDirectoryDurably(file_system, log_dir));
  return WriteSnapshotFile(file_system, env::JoinPath(log_dir, SnapshotFileName({})), checkpoint);
}

// Returns the framed metadata records of the snapshot at `path`.
StatusOr<std::vector<std::string>> ReadDataRecords(env::FileSystem& file_system, const std::string& path) {
  DOHLE_ASSIGN_OR_RETURN(const std::string bytes, file_system.ReadFileToString(path));
  std::vector<std::string> records;
  kafka::BatchCursor cursor(bytes);
  while (const std::optional<kafka::RecordBatchView> batch = cursor.Next()) {
    if (const Status status = kafka::CheckCrc(*batch); !status.ok()) {
      return DataLossError("{}: {}", path, Message(status));
    }
    if (batch->is_control()) continue;
    DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader,
                           kafka::RecordReader::Open(*batch, kMaxBatchContentBytes));
    kafka::Record record;
    while (reader.Next(&record)) {
      if (record.value.has_value()) records.emplace_back(*record.value);
    }
    DOHLE_RETURN_IF_ERROR(reader.status());
  }
  if (!cursor.rest().empty())
    return DataLossError("{} is not a complete snapshot of bootstrap records", path);
  return records;
}

}  // namespace

Status CreateDirectoryDurably(env::FileSystem& file_system, const std::string& path) {
  DOHLE_RETURN_IF_ERROR(file_system.CreateDirectories(path));
  return file_system.SyncDirectory(env::ParentPath(path));
}

// ---- storage format

std::map<std::string, int16_t> DefaultFeatureLevels(int16_t metadata_version) {
  constexpr int16_t kConsumerGroupsByDefault = 22;  // 4.0-IV0
  constexpr int16_t kTransactionsV2ByDefault = 24;  // 4.0-IV2
  constexpr int16_t kElrByDefault = 26;             // 4.1-IV0
  constexpr int16_t kShareGroupsByDefault = 28;     // 4.2-IV0
  constexpr int16_t kStreamsGroupsByDefault = 29;   // 4.2-IV1
  constexpr int16_t kDeadLettersByDefault = 31;     // 4.4-IV0
  std::map<std::string, int16_t> levels{{std::string(kMetadataVersion), metadata_version}};
  if (metadata_version >= kConsumerGroupsByDefault) levels[std::string(kGroupVersion)] = 1;
  if (metadata_version >= kTransactionsV2ByDefault) levels[std::string(kTransactionVersion)] = 2;
  if (metadata_version >= kElrByDefault) levels[std::string(kElrVersion)] = 1;
  if (metadata_version >= kShareGroupsByDefault) levels[std::string(kShareVersion)] = 1;
  if (metadata_version >= kStreamsGroupsByDefault) levels[std::string(kStreamsVersion)] = 1;
  if (metadata_version >= kDeadLettersByDefault) levels[std::string(kShareVersion)] = 2;
  return levels;
}

StatusOr<std::vector<std::string>> FormatStorage(env::FileSystem& file_system, env::Random& random,
                                                 const env::Clock& clock, const FormatOptions& options) {
  if (options.log_dirs.empty())
    return InvalidArgumentError("You must specify at least one directory to format");
  if (options.cluster_id.empty()) return InvalidArgumentError("You must specify the cluster id.");
  if (options.node_id < NodeId(0))
    return InvalidArgumentError("You must specify a valid non-negative node ID.");
  if (std::find(options.log_dirs.begin(), options.log_dirs.end(), options.metadata_log_dir) ==
      options.log_dirs.end()) {
    return InvalidArgumentError(
        "The specified metadata log directory, {} was not one of the given directories: {}",
        options.metadata_log_dir, fmt::join(options.log_dirs, ", "));
  }
  DOHLE_ASSIGN_OR_RETURN(const auto levels, ChooseLevels(options));

  std::vector<std::string> to_format;
  for (const std::string& dir : options.log_dirs) {
    const StatusOr<storage::MetaProperties> existing = storage::ReadMetaProperties(file_system, dir);
    if (existing.status().code() == StatusCode::kNotFound) {
      to_format.push_back(dir);
      continue;
    }
    if (!existing.ok()) return existing.status();
    if (!options.ignore_formatted) {
      return MakeStatus(
          StatusCode::kAlreadyExists,
          "Log directory {} is already formatted. Use --ignore-formatted to ignore this directory and "
          "format the others.",
          dir);
    }
    if (existing->cluster_id != options.cluster_id || existing->node_id != options.node_id) {
      return InvalidArgumentError(
          "Invalid cluster.id or node.id in: {}/meta.properties. Expected {} and {}, but read "
          "{} and {}",
          dir, options.cluster_id, options.node_id.value(), existing->cluster_id, existing->node_id.value());
    }
  }
  if (to_format.empty()) return std::vector<std::string>{"All of the log directories are already formatted."};

  std::vector<std::string> lines{DescribeBootstrap(levels)};
  // Unlike Apache Kafka's tool, the output omits the credentials, because they contain keys.
  std::vector<std::string> records = FeatureRecords(levels);
  records.insert(records.end(), options.credential_records.begin(), options.credential_records.end());
  DOHLE_ASSIGN_OR_RETURN(const std::string bootstrap,
                         EncodeSnapshot(LeaderEpoch(0), nullptr, 0, records, clock.WallTimeMs()));
  for (const std::string& dir : to_format) {
    storage::MetaProperties meta{options.cluster_id, options.node_id, random.NextUuid()};
    const bool metadata = dir == options.metadata_log_dir;
    const raft::VoterSet voters = metadata ? InitialVoters(options, meta.directory_id) : raft::VoterSet();
    const raft::Voter* self = voters.Find(options.node_id);
    if (self != nullptr) meta.directory_id = self->key.directory_id;
    DOHLE_RETURN_IF_ERROR(CreateDirectoryDurably(file_system, dir));
    lines.push_back(fmt::format("Formatting {} {} with metadata.version {}.",
                                self != nullptr          ? "dynamic metadata voter directory"
                                : !voters.voters.empty() ? "dynamic metadata directory"
                                : metadata               ? "metadata directory"
                                                         : "data directory",
                                dir, MetadataVersionName(options.metadata_version)));
    DOHLE_RETURN_IF_ERROR(
        file_system.WriteFileAtomically(env::JoinPath(dir, kBootstrapCheckpoint), bootstrap));
    DOHLE_RETURN_IF_ERROR(WriteVoters(file_system, dir, voters, clock.WallTimeMs()));
    // meta.properties is written last, because its presence marks the directory as formatted.
    DOHLE_RETURN_IF_ERROR(
        file_system.WriteFileAtomically(env::JoinPath(dir, storage::kMetaPropertiesFile),
                                        storage::EncodeMetaProperties(meta, clock.WallTimeMs())));
  }
  return lines;
}

// ---- storage info

StorageInfo DescribeStorage(env::FileSystem& file_system, const std::vector<std::string>& log_dirs) {
  StorageInfo info;
  std::vector<std::string> found;
  std::optional<storage::MetaProperties> first;
  std::set<std::string> clusters;
  std::set<NodeId> nodes;
  for (const std::string& dir : log_dirs) {
    if (!file_system.Exists(dir)) {
      info.problems.push_back(fmt::format("{} does not exist", dir));
      continue;
    }
    found.push_back(dir);
    const StatusOr<storage::MetaProperties> meta = storage::ReadMetaProperties(file_system, dir);
    if (meta.status().code() == StatusCode::kNotFound) {
      info.problems.push_back(fmt::format("{} is not formatted.", dir));
      continue;
    }
    if (!meta.ok()) {
      info.problems.push_back(
          fmt::format("Error loading {}/meta.properties: {}", dir, Message(meta.status())));
      continue;
    }
    clusters.insert(meta->cluster_id);
    nodes.insert(meta->node_id);
    if (!first.has_value()) first = *meta;
  }
  if (clusters.size() > 1) info.problems.push_back("Mismatched cluster IDs between storage directories.");
  if (nodes.size() > 1) info.problems.push_back("Mismatched node IDs between storage directories.");
  const auto section = [&](std::string_view title, const std::vector<std::string>& entries) {
    if (entries.empty()) return;
    info.lines.emplace_back(title);
    for (const std::string& entry : entries) info.lines.push_back("  " + entry);
    info.lines.emplace_back();
  };
  section(found.size() == 1 ? "Found log directory:" : "Found log directories:", found);
  if (first.has_value()) {
    info.lines.push_back(
        fmt::format("Found metadata: {{cluster.id={}, directory.id={}, node.id={}, version=1}}",
                    first->cluster_id, ToString(first->directory_id), first->node_id.value()));
    info.lines.emplace_back();
  }
  section(info.problems.size() == 1 ? "Found problem:" : "Found problems:", info.problems);
  return info;
}

// ---- The first records of a cluster

StatusOr<std::vector<std::string>> ReadBootstrapRecords(env::FileSystem& file_system,
                                                        const std::string& log_dir) {
  const std::string snapshot =
      env::JoinPath(env::JoinPath(log_dir, kMetadataLogDirectory), SnapshotFileName({}));
  StatusOr<std::vector<std::string>> records = ReadDataRecords(file_system, snapshot);
  if (records.ok() ? !records->empty() : !absl::IsNotFound(records.status())) return records;
  const std::string path = env::JoinPath(log_dir, kBootstrapCheckpoint);
  if (!file_system.Exists(path)) return FeatureRecords(DefaultFeatureLevels(kLatestMetadataVersion));
  records = ReadDataRecords(file_system, path);
  if (records.ok() && records->empty()) return DataLossError("{} has no bootstrap records", path);
  return records;
}

}  // namespace dohle::metadata
