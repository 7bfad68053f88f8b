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
// Describes the fields `remoteBytes` and `uploadBacklogBytes`.
void DescribeTieredBytes(FieldVisitor& v, TieredBytes& bytes);

// Appends the errors that do not depend on where the operator runs.
void CheckObjectStorage(const ObjectStorage& storage, std::vector<FieldError>& errors);

}  // namespace dohle::api
