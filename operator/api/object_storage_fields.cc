#include "operator/api/object_storage_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/object_store/url.h"
#include "operator/api/string_formats.h"

namespace dohle::api {
namespace {

// Other annotations could instruct unrelated controllers, or turn the account into an OAuth client on
// OpenShift. These grant nothing unless the cloud's administrator has made an identity trust this very
// account.
constexpr std::string_view kIdentityPrefixes[] = {"eks.amazonaws.com/", "iam.gke.io/",
                                                  "azure.workload.identity/"};

void DescribeStoreAccess(FieldVisitor& v, ObjectStorage& s) {
  v.Scalar(
      {.name = "credentialsSecretName",
       .doc = "A Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, or for Azure with "
              "`AZURE_STORAGE_KEY` or `AZURE_STORAGE_SAS_TOKEN`. The nodes follow changes of its content "
              "without a restart. If omitted, they use the platform's workload identity.",
       .max_length = 253,
       .form = &kSecretReferenceFormat},
      s.credentials_secret_name);
  v.Scalar({.name = "caSecretName",
            .doc = "A Secret whose key `ca.crt` holds the authorities of `endpoint`. If omitted, the nodes "
                   "trust the public authorities.",
            .max_length = 253,
            .form = &kSecretReferenceFormat},
           s.ca_secret_name);
  v.Pairs(
      {.name = "serviceAccountAnnotations",
       .doc = "The annotations that give the nodes' ServiceAccount a workload identity. Each key must begin "
              "with `eks.amazonaws.com/`, `iam.gke.io/` or `azure.workload.identity/`. If omitted, the "
              "operator adds none.",
       .max_items = 16},
      s.service_account_annotations);
}

void DescribeStoreFields(FieldVisitor& v, ObjectStorage& s) {
  v.Scalar({.name = "url",
            .doc = "A location that only this Cluster uses: `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`, "
                   "`azure://ACCOUNT/CONTAINER/PREFIX` or `file:///DIRECTORY`. On Kubernetes, a directory "
                   "must be on a volume that all nodes share.",
            .required = true,
            .min_length = 1,
            .max_length = 1024},
           s.url);
  v.Scalar({.name = "endpoint",
            .doc = "The URL of the server. If omitted, the nodes use the cloud provider's endpoint.",
            .max_length = 1024,
            .form = &kHttpUrlFormat},
           s.endpoint);
  v.Scalar({.name = "region",
            .doc = "The region of an S3 bucket. If omitted, the nodes use `AWS_REGION`, or else `us-east-1`.",
            .max_length = 64},
           s.region);
  DescribeStoreAccess(v, s);
  v.Scalar({.name = "kmsKey",
            .doc = "The KMS key, or Azure's encryption scope, with which the store encrypts new objects. If "
                   "omitted, the bucket's default applies.",
            .max_length = 2048},
           s.kms_key);
  v.Scalar(
      {.name = "tierByDefault",
       .doc = "If true, all new and existing topics are tiered, unless they are internal or compacted, or "
              "set `remote.storage.enable` to false."},
      s.tier_by_default);
  v.Scalar({.name = "takeOverFrom",
            .doc = "The previous owner of the archive, which a restored Cluster reports in the condition "
                   "`ObjectStorageReady`. Set it only if that Cluster is gone for good. If omitted, the "
                   "Cluster does not change an archive that has another owner.",
            .max_length = 253},
           s.take_over_from);
}

void DescribeStoreStatusFields(FieldVisitor& v, ObjectStorageStatus& s) {
  v.Scalar({.name = "url", .doc = "The location in effect."}, s.url);
  v.Scalar({.name = "owner", .doc = "The name under which this Cluster claims the archive."}, s.owner);
  DescribeTieredBytes(v, s.bytes);
}

}  // namespace

void DescribeObjectStorage(FieldVisitor& v, std::optional<ObjectStorage>& storage) {
  v.OptionalObject(
      {.name = "objectStorage",
       .doc = "The object store in which tiered topics keep their older records. If omitted, the "
              "previous value stays in effect for as long as a topic is tiered.",
       .restart = Restart::kRolling},
      storage, DescribeStoreFields);
}

void DescribeObjectStorageStatus(FieldVisitor& v, std::optional<ObjectStorageStatus>& status) {
  v.OptionalObject({.name = "objectStorage", .doc = "Describes the records of all tiered topics."}, status,
                   DescribeStoreStatusFields);
}

void DescribeTieredBytes(FieldVisitor& v, TieredBytes& bytes) {
  v.Scalar({.name = "remoteBytes",
            .doc = "The size of the tiered records in the object store. It is absent while it is unknown."},
           bytes.remote);
  v.Scalar({.name = "uploadBacklogBytes",
            .doc = "The size of the closed segments that wait for their upload to the object store. It is "
                   "absent while it is unknown."},
           bytes.backlog);
}

void CheckObjectStorage(const ObjectStorage& storage, std::vector<FieldError>& errors) {
  const std::string path = "spec.objectStorage.";
  const StatusOr<object_store::Url> url = object_store::ParseUrl(storage.url);
  if (!url.ok()) AddError(errors, path + "url", "is invalid: {}", Message(url.status()));
  const Status endpoint = object_store::ParseEndpoint(storage.endpoint).status();
  if (!storage.endpoint.empty() && !endpoint.ok())
    AddError(errors, path + "endpoint", "is invalid: {}", Message(endpoint));
  const std::pair<const char*, std::string_view> server_fields[] = {
      {"endpoint", storage.endpoint},
      {"region", storage.region},
      {"credentialsSecretName", storage.credentials_secret_name},
      {"caSecretName", storage.ca_secret_name},
      {"kmsKey", storage.kms_key}};
  for (const auto& [name, value] : server_fields) {
    if (!value.empty() && url.ok() && url->scheme == object_store::Scheme::kFile)
      AddError(errors, path + name, "does not apply to a file:// URL. Remove it");
    if (std::ranges::any_of(value, [](char c) { return c <= ' ' || c > '~'; }))
      AddError(errors, path + name, "must consist of printable ASCII characters without spaces");
  }
  for (const auto& annotation : storage.service_account_annotations) {
    const std::string& key = annotation.first;
    if (std::ranges::any_of(kIdentityPrefixes,
                            [&](std::string_view start) { return key.starts_with(start); }))
      continue;
    AddError(errors, path + "serviceAccountAnnotations",
             "must not contain {}. Each key must begin with one of {}", key,
             fmt::join(kIdentityPrefixes, ", "));
  }
}

}  // namespace dohle::api
