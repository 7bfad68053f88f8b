// The object store that holds the tiered records and the backup of a Cluster, and restores from it, as plain
// data. An empty string means that the field is omitted. object_storage_fields.cc describes each field.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/observed.h"
#include "operator/api/value_types.h"

namespace dohle::api {

struct StoreEncryption {
  std::string secret_name, key;
  bool operator==(const StoreEncryption&) const = default;
};

// Holds everything that is needed to read an archive.
struct StoreAccess {
  std::string url, endpoint, region;
  std::string credentials_secret_name, ca_secret_name;
  StringPairs service_account_annotations;
  std::optional<StoreEncryption> encryption;
  bool operator==(const StoreAccess&) const = default;
};

struct Backup {
  int32_t interval_seconds = 5;
  int32_t retention_days = 7;
  bool operator==(const Backup&) const = default;
};

struct ObjectStorage : StoreAccess {
  std::string kms_key;
  bool tier_by_default = false;
  std::string take_over_from;
  std::optional<Backup> backup;
  bool operator==(const ObjectStorage&) const = default;
};

struct ClusterRestore {
  std::optional<StoreAccess> from;  // If unset, the source is ClusterSpec::object_storage.
  std::string time;                 // An RFC 3339 time.
  bool allow_partial = false;
  std::string take_over_from;
  bool operator==(const ClusterRestore&) const = default;
};

struct TopicRestore {
  std::string topic_name;
  std::string time;  // An RFC 3339 time.
  bool group_offsets = false;
  bool allow_partial = false;
};

// The sizes of one tiered topic or of all of them, in bytes. Replicas do not count more than once.
struct TieredBytes {
  Observed<int64_t> remote;   // The records in the object store.
  Observed<int64_t> backlog;  // The closed segments that have not been uploaded yet.
};

struct ObjectStorageStatus {
  std::string url;
  std::string owner;  // The name under which this Cluster claims the archive.
  TieredBytes bytes;
};

struct BackupStatus {
  int64_t first_point_ms = 0, last_point_ms = 0;  // These are Unix times, or 0 if they are unknown.
};

// Describes the restore of a Cluster or of a Topic.
struct RestoreStatus {
  bool complete = false;
  int64_t point = -1;         // The sequence of the selected restore point, or -1 if none has been selected.
  int64_t point_time_ms = 0;  // The Unix time of that point, or 0.
  // Each sentence names something that was not restored. There are at most kMaxListedOmissions of them.
  std::vector<std::string> omissions;
};
inline constexpr size_t kMaxListedOmissions = 50;

}  // namespace dohle::api
