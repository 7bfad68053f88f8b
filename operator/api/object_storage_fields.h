// Describes and validates the fields of object_storage.h. The functions are pure and may be called on any
// thread. See fields.h for how descriptions work.
#pragma once

#include <optional>
#include <vector>

#include "operator/api/field_error.h"
#include "operator/api/fields.h"

namespace dohle::api {

// These describe the field `objectStorage` of a Cluster's spec and of its status.
void DescribeObjectStorage(FieldVisitor& v, std::optional<ObjectStorage>& storage);
void DescribeObjectStorageStatus(FieldVisitor& v, std::optional<ObjectStorageStatus>& status);
// These describe the fields `restore` of a spec, and `backup` and `restore` of a status.
void DescribeRestore(FieldVisitor& v, std::optional<ClusterRestore>& restore);
void DescribeRestore(FieldVisitor& v, std::optional<TopicRestore>& restore);
void DescribeBackupStatus(FieldVisitor& v, std::optional<BackupStatus>& status);
void DescribeRestoreStatus(FieldVisitor& v, std::optional<RestoreStatus>& status);
// Describes the fields `remoteBytes` and `uploadBacklogBytes`.
void DescribeTieredBytes(FieldVisitor& v, TieredBytes& bytes);

// Returns the Unix time of the field restore.time, or nothing if it is omitted or invalid.
std::optional<int64_t> RestoreTimeMs(const std::string& time);

// These append the errors that do not depend on where the operator runs.
void CheckObjectStorage(const ClusterSpec& spec, std::vector<FieldError>& errors);
void CheckTopicRestore(const TopicSpec& spec, std::vector<FieldError>& errors);

}  // namespace dohle::api
