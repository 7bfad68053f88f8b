#include "operator/api/object_storage_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "lib/object_store/url.h"
#include "operator/api/string_formats.h"

namespace dohle::api {
namespace {

// Other annotations could instruct unrelated controllers, or turn the account into an OAuth client on
// OpenShift. These grant nothing unless the cloud's administrator has made an identity trust this very
// account.
constexpr std::string_view kIdentityPrefixes[] = {"eks.amazonaws.com/", "iam.gke.io/",
                                                  "azure.workload.identity/"};

void DescribeStoreEncryption(FieldVisitor& v, StoreEncryption& s) {
  v.Scalar(
      {.name = "secretName",
       .doc = "A Secret with one entry for each named key. A key is the output of `openssl rand -base64 32`. "
              "Keep a copy outside Kubernetes, because nothing can be restored without it.",
       .required = true,
       .max_length = 253,
       .form = &kSecretReferenceFormat},
      s.secret_name);
  v.Scalar({.name = "key",
            .doc = "The name of the key for new objects. If omitted, the Secret must have a single key, or "
                   "name one in its entry `active-key-name`.",
            .max_length = 64},
           s.key);
}

void DescribeStoreAccess(FieldVisitor& v, StoreAccess& s) {
  v.Scalar({.name = "url",
            .doc = "A location to which only one Cluster writes: `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`, "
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
              "operator adds none. This feature is a preview.",
       .max_items = 16},
      s.service_account_annotations);
  v.OptionalObject({.name = "encryption",
                    .doc = "The keys with which the nodes encrypt and decrypt objects. If omitted, they "
                           "encrypt nothing, and a backup contains neither passwords nor Secrets. A running "
                           "Cluster keeps its previous keys, however, unless the URL changes.",
                    .if_omitted = IfOmitted::kKept},
                   s.encryption, DescribeStoreEncryption);
}

void DescribeBackupFields(FieldVisitor& v, Backup& s) {
  v.Scalar(
      {.name = "intervalSeconds", .doc = "The time between two restore points.", .minimum = 1, .maximum = 60},
      s.interval_seconds);
  v.Scalar({.name = "retentionDays",
            .doc = "The time for which restore points are kept. If omitted, the previous value stays in "
                   "effect, and a new backup keeps them for 7 days.",
            .if_omitted = IfOmitted::kKept,
            .minimum = 1,
            .maximum = 3650},
           s.retention_days);
}

void DescribePointSelection(FieldVisitor& v, std::string& time, bool& allow_partial) {
  v.Scalar({.name = "time",
            .doc = "A time such as `2027-01-05T09:30:00Z`. The restore uses the last restore point at or "
                   "before it. If omitted, it uses the latest point.",
            .max_length = 40},
           time);
  v.Scalar({.name = "allowPartial",
            .doc = "If true, the restore accepts a point that lacks the latest records of some partitions, "
                   "so that transactions may be incomplete. `status.restore.omissions` reports that."},
           allow_partial);
}

void DescribeClusterRestoreFields(FieldVisitor& v, ClusterRestore& s) {
  v.OptionalObject(
      {.name = "from",
       .doc = "The backup to restore. It is only read, unless `objectStorage` has the same location. If "
              "omitted, it is `objectStorage`. Omitted fields have their value in `objectStorage`.",
       .if_omitted = IfOmitted::kDefault},
      s.from, DescribeStoreAccess);
  DescribePointSelection(v, s.time, s.allow_partial);
  v.Scalar({.name = "takeOverFrom",
            .doc = "The previous owner of the archive in `objectStorage`, which the condition `Restored` "
                   "names. Set it only if that Cluster never runs again. If omitted, a restore on the "
                   "same prefix does not begin.",
            .max_length = 253},
           s.take_over_from);
}

void DescribeTopicRestoreFields(FieldVisitor& v, TopicRestore& s) {
  v.Scalar({.name = "topicName",
            .doc = "The name of the topic in the backup. If omitted, it is the name of this topic.",
            .max_length = 249,
            .form = &kTopicNameFormat},
           s.topic_name);
  DescribePointSelection(v, s.time, s.allow_partial);
  v.Scalar({.name = "groupOffsets",
            .doc = "If true, the consumer groups get the offsets that they had at the restore point."},
           s.group_offsets);
}

void DescribeBackupStatusFields(FieldVisitor& v, BackupStatus& s) {
  v.Time(
      {.name = "firstRestorePoint", .doc = "The earliest time to which the whole cluster can be restored."},
      s.first_point_ms);
  v.Time({.name = "lastRestorePoint",
          .doc = "The time of a recent complete restore point. It is updated about once a minute."},
         s.last_point_ms);
}

void DescribeRestoreStatusFields(FieldVisitor& v, RestoreStatus& s) {
  v.Scalar({.name = "complete", .doc = "True once the restore has finished."}, s.complete);
  v.Scalar({.name = "point", .doc = "The number of the restore point, or -1 if none has been selected."},
           s.point);
  v.Time({.name = "time", .doc = "The time of the restore point."}, s.point_time_ms);
  DescribeNameList(v,
                   {.name = "omissions",
                    .doc = "Lists the records and resources that were not restored, with the reasons.",
                    .max_items = kMaxListedOmissions},
                   s.omissions);
}

void CheckPrintable(const std::string& path, std::string_view value, std::vector<FieldError>& errors) {
  if (std::ranges::any_of(value, [](char c) { return c <= ' ' || c > '~'; }))
    AddError(errors, path, "must consist of printable ASCII characters without spaces");
}

void CheckRestoreTime(const std::string& time, std::vector<FieldError>& errors) {
  if (!time.empty() && !RestoreTimeMs(time))
    AddError(errors, "spec.restore.time", "must be a time with a time zone, such as 2027-01-05T09:30:00Z");
}

void CheckStoreAccess(const std::string& path, const StoreAccess& storage, std::string_view kms_key,
                      std::vector<FieldError>& errors) {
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
      {"kmsKey", kms_key}};
  for (const auto& [name, value] : server_fields) {
    if (!value.empty() && url.ok() && url->scheme == object_store::Scheme::kFile)
      AddError(errors, path + name, "does not apply to a file:// URL. Remove it");
    CheckPrintable(path + name, value, errors);
  }
  if (storage.encryption) CheckPrintable(path + "encryption.key", storage.encryption->key, errors);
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

void DescribeStoreFields(FieldVisitor& v, ObjectStorage& s) {
  DescribeStoreAccess(v, s);
  v.Scalar({.name = "kmsKey",
            .doc = "The KMS key, or Azure's encryption scope, with which the store encrypts new objects. "
                   "Without it, the bucket's default applies.",
            .if_omitted = IfOmitted::kProtects,
            .off = R"("")",
            .while_same = "url",
            .max_length = 2048},
           s.kms_key);
  v.Scalar(
      {.name = "tierByDefault",
       .doc = "If true, all new and existing topics are tiered, unless they are internal or compacted, or "
              "set `remote.storage.enable` to false. This feature is a preview."},
      s.tier_by_default);
  v.Scalar({.name = "takeOverFrom",
            .doc = "The previous owner of the archive, which a restored Cluster reports in the condition "
                   "`ObjectStorageReady`. Set it only if that Cluster will never run again. If omitted, the "
                   "Cluster does not change an archive that has another owner.",
            .max_length = 253},
           s.take_over_from);
  v.OptionalObject({.name = "backup",
                    .doc = "Backs up all topics, group offsets, settings, Topics and Users continuously. By "
                           "default, the cluster makes no restore points.",
                    .if_omitted = IfOmitted::kProtects},
                   s.backup, DescribeBackupFields);
}

void DescribeStoreStatusFields(FieldVisitor& v, ObjectStorageStatus& s) {
  v.Scalar({.name = "url", .doc = "The location in effect."}, s.url);
  v.Scalar(
      {.name = "owner",
       .doc =
           "The name under which this Cluster claims the archive. A successor needs it as `takeOverFrom`."},
      s.owner);
  DescribeTieredBytes(v, s.bytes);
}

}  // namespace

void DescribeObjectStorage(FieldVisitor& v, std::optional<ObjectStorage>& storage) {
  v.OptionalObject(
      {.name = "objectStorage",
       .doc = "The object store for the older records of tiered topics and for the backup. If omitted, the "
              "previous value stays in effect for as long as a topic is tiered or the backup is enabled.",
       .restart = Restart::kRolling,
       .if_omitted = IfOmitted::kKept},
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

void DescribeRestore(FieldVisitor& v, std::optional<ClusterRestore>& restore) {
  v.OptionalObject(
      {.name = "restore",
       .doc =
           "Creates the cluster from a backup, with its Topics, Users and authorities. It applies only to a "
           "Cluster without volumes, so it can stay in the manifest. If omitted, a new cluster is empty.",
       .if_omitted = IfOmitted::kDefault},
      restore, DescribeClusterRestoreFields);
}

void DescribeRestore(FieldVisitor& v, std::optional<TopicRestore>& restore) {
  v.OptionalObject(
      {.name = "restore",
       .doc = "Creates the topic from the backup of its cluster. It never changes an existing topic and "
              "applies only once, so it can stay in the manifest. If omitted, a new topic is empty. This "
              "feature is a preview.",
       .if_omitted = IfOmitted::kDefault},
      restore, DescribeTopicRestoreFields);
}

void DescribeBackupStatus(FieldVisitor& v, std::optional<BackupStatus>& status) {
  v.OptionalObject({.name = "backup", .doc = "The period to which the cluster can be restored."}, status,
                   DescribeBackupStatusFields);
}

void DescribeRestoreStatus(FieldVisitor& v, std::optional<RestoreStatus>& status) {
  v.OptionalObject({.name = "restore", .doc = "The result of `spec.restore`."}, status,
                   DescribeRestoreStatusFields);
}

std::optional<int64_t> RestoreTimeMs(const std::string& time) {
  absl::Time parsed;
  if (!absl::ParseTime(absl::RFC3339_full, time, &parsed, nullptr) || parsed <= absl::UnixEpoch() ||
      parsed == absl::InfiniteFuture())
    return std::nullopt;
  return absl::ToUnixMillis(parsed);
}

void CheckObjectStorage(const ClusterSpec& spec, std::vector<FieldError>& errors) {
  if (const auto& storage = spec.object_storage)
    CheckStoreAccess("spec.objectStorage.", *storage, storage->kms_key, errors);
  if (!spec.restore) return;
  CheckRestoreTime(spec.restore->time, errors);
  if (spec.restore->from) {
    CheckStoreAccess("spec.restore.from.", *spec.restore->from, "", errors);
  } else if (!spec.object_storage) {
    AddError(errors, "spec.restore.from", "is required if the Cluster has no objectStorage");
  }
}

void CheckTopicRestore(const TopicSpec& spec, std::vector<FieldError>& errors) {
  if (spec.restore) CheckRestoreTime(spec.restore->time, errors);
}

}  // namespace dohle::api
