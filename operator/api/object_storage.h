// The object store in which the tiered topics of a Cluster keep their older records, as plain data.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "operator/api/observed.h"
#include "operator/api/value_types.h"

namespace dohle::api {

// An empty string means that the field is omitted. object_storage_fields.cc describes each field.
struct ObjectStorage {
  std::string url, endpoint, region;
  std::string credentials_secret_name, ca_secret_name;
  StringPairs service_account_annotations;
  std::string kms_key;
  bool tier_by_default = false;
  std::string take_over_from;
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

}  // namespace dohle::api
