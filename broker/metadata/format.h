// Formats and inspects log directories for the `storage format` and `storage info` commands, with the same
// output as Apache Kafka. This header also declares the supported metadata versions and
// features. Functions that take a file system block on the disk.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "lib/base/status.h"
#include "lib/env/clock.h"
#include "lib/env/file_system.h"
#include "lib/env/random.h"

namespace dohle::metadata {

// Creates the directory `path` and syncs its parent, so that the directory survives a power failure.
Status CreateDirectoryDurably(env::FileSystem& file_system, const std::string& path);

// The supported levels of metadata.version (Kafka's MetadataVersion). Level 7 is 3.3-IV3, and 33 is 4.4-IV2.
inline constexpr int16_t kMinMetadataVersion = 7;
inline constexpr int16_t kLatestMetadataVersion = 33;
// The first levels with SCRAM credentials (3.5-IV2) and with delegation tokens (3.6-IV2).
inline constexpr int16_t kFirstMetadataVersionWithScram = 11;
inline constexpr int16_t kFirstMetadataVersionWithTokens = 14;
// The first level whose ACLs can name a range of addresses (4.4-IV1).
inline constexpr int16_t kFirstMetadataVersionWithCidrAcls = 32;
// Returns the name of `level`, such as "4.3-IV0", or an empty string if the level is unknown.
std::string_view MetadataVersionName(int16_t level);
// Returns the level with the given name, or nullopt if there is none. `name` is either a full name such as
// "4.3-IV0", or a release such as "4.3" or "4.3.1", which stands for the last level of that release.
std::optional<int16_t> MetadataVersionByName(std::string_view name);

// Returns whether a downgrade from level `from` to level `to` would change the meaning of metadata records.
bool MetadataChangedBetween(int16_t to, int16_t from);

// Returns the feature levels that this build supports. They are reported in ApiVersions.
const SupportedFeatures& BrokerSupportedFeatures();
// Returns the same for a node that supports Dohle's own formats up to `max_format_level`.
SupportedFeatures NodeFeatures(int16_t max_format_level);
// Returns the features with which such a node registers. They always include the format level (see kafka::RunsDohle()).
SupportedFeatures RegisteredFeatures(int16_t max_format_level);

struct FormatOptions {
  std::string cluster_id;
  NodeId node_id = kNoNode;
  std::vector<std::string> log_dirs;
  std::string metadata_log_dir;  // Must be one of `log_dirs`.
  // Set by --standalone. If this list is not empty, this node becomes the only voter, with these endpoints.
  std::vector<raft::VoterEndpoint> controller_endpoints;
  // The initial voters, set by --initial-controllers. If this node is one of them, its metadata directory
  // gets the directory ID that is listed here. If both this field and `controller_endpoints` are empty, no
  // voters are written. That is the case with --no-initial-controllers, and with static voters
  // (controller.quorum.voters, kraft.version 0).
  raft::VoterSet initial_controllers;
  int16_t metadata_version = kLatestMetadataVersion;  // Set by --release-version.
  std::map<std::string, int16_t> features;            // Set by --feature name=level. Overrides the defaults.
  std::vector<std::string> credential_records;        // The framed records that --add-scram creates.
  bool ignore_formatted = false;                      // Set by --ignore-formatted.
};
// Formats the log directories and returns the lines that Kafka's kafka-storage tool would print. The first records
// of the cluster go into bootstrap.checkpoint, which every release of Dohle and Apache Kafka reads. Returns
// kAlreadyExists if a directory is already formatted and `ignore_formatted` is false. Returns
// kInvalidArgument if an ID, a directory or a feature level is invalid.
StatusOr<std::vector<std::string>> FormatStorage(env::FileSystem& file_system, env::Random& random,
                                                 const env::Clock& clock, const FormatOptions& options);

struct StorageInfo {
  std::vector<std::string> lines;     // The output, as `kafka-storage info` prints it.
  std::vector<std::string> problems;  // If this list is not empty, the command exits with status 1.
};
// Reports which of `log_dirs` are formatted, and whether their cluster IDs and node IDs agree.
StorageInfo DescribeStorage(env::FileSystem& file_system, const std::vector<std::string>& log_dirs);

// Returns the framed records that become the first records of a new cluster. Since 4.4, Apache Kafka formats a
// directory with these records in the metadata log's snapshot at offset 0 (KIP-1170). They are otherwise in
// bootstrap.checkpoint. If neither file has any, returns records for the default feature levels. Returns kDataLoss
// if a file is damaged.
StatusOr<std::vector<std::string>> ReadBootstrapRecords(env::FileSystem& file_system,
                                                        const std::string& log_dir);
// Returns the finalized feature levels of a cluster that is formatted at `metadata_version`. Only features
// that this build implements are enabled.
std::map<std::string, int16_t> DefaultFeatureLevels(int16_t metadata_version);

}  // namespace dohle::metadata
