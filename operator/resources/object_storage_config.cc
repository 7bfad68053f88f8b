#include "operator/resources/object_storage_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/object_store/url.h"
#include "operator/api/encode.h"
#include "operator/api/quantity.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/secrets.h"

namespace dohle::resources {
namespace {

using k8s::Json;

// The config providers of listeners may read only below /etc/dohle-secrets, so they cannot reach these files.
constexpr const char* kStoreFilesPath = "/etc/dohle-object-storage";
constexpr const char* kRestoreFilesPath = "/etc/dohle-restore";

// These are the minimum and the default of dohle.object.storage.cache.bytes.
constexpr int64_t kMinRemoteCacheBytes = 8 << 20, kDefaultRemoteCacheBytes = 128 << 20;
constexpr int64_t kMemoryLimitPerCacheByte = 8;

// Returns the size of the cache if the default would take too much of the memory limit, and otherwise "".
std::string ReducedCacheBytes(const api::ClusterSpec& spec, Role role) {
  for (const auto& [key, value] : spec.config) {
    if (key == "dohle.object.storage.cache.bytes") return "";
  }
  const Json resources = ParsedOr(ResourcesOf(spec, role), Json::object());
  const Json* limit = k8s::Find(resources, "limits.memory");
  if (limit == nullptr) return "";
  const auto bytes =
      api::ParseQuantity(limit->is_string() ? limit->get<std::string>() : k8s::WriteJson(*limit));
  if (!bytes || *bytes / kMemoryLimitPerCacheByte >= kDefaultRemoteCacheBytes) return "";
  return std::to_string(std::max(*bytes / kMemoryLimitPerCacheByte, kMinRemoteCacheBytes));
}

bool IsInDirectory(const std::string& path, const std::string& directory) {
  return (path + "/").starts_with(directory.ends_with('/') ? directory : directory + "/");
}

// Returns a value that identifies the shared and writable storage on which a node finds `directory`, or null.
Json SharedStorageAt(const std::string& directory, const api::PodTemplate& pod_template) {
  const Json stated = api::EncodeTrialFields(pod_template);
  Json innermost = Json::object();
  for (const Json& container : k8s::FindList(stated, "containers")) {
    if (k8s::FindString(container, "name") != kBrokerContainer) continue;
    for (const Json& mount : k8s::FindList(container, "volumeMounts")) {
      const std::string path = k8s::FindString(mount, "mountPath");
      if (IsInDirectory(directory, path) && path.size() > k8s::FindString(innermost, "mountPath").size())
        innermost = mount;
    }
  }
  if (k8s::FindBool(innermost, "readOnly", false) || innermost.contains("subPathExpr")) return nullptr;
  for (const Json& volume : k8s::FindList(stated, "volumes")) {
    if (k8s::FindString(volume, "name") != k8s::FindString(innermost, "name")) continue;
    const Json* claim = k8s::Find(volume, "persistentVolumeClaim");
    if (claim == nullptr || k8s::FindBool(*claim, "readOnly", false)) continue;
    return Json::array(
        {*claim, k8s::FindString(innermost, "mountPath"), k8s::FindString(innermost, "subPath")});
  }
  return nullptr;
}

// Returns the settings for `access`, whose Secrets are mounted below `files`. The names lack their prefix.
ConfigValues StoreAccessSettings(const api::StoreAccess& access, const std::string& files) {
  ConfigValues settings = {{"url", access.url}, {"endpoint", access.endpoint}, {"region", access.region}};
  if (!access.credentials_secret_name.empty()) settings["credentials.dir"] = files + "/credentials";
  if (!access.ca_secret_name.empty()) settings["ca.file"] = fmt::format("{}/ca/{}", files, kCaKey);
  if (access.encryption) settings["encryption.keys.dir"] = files + "/keys";
  return settings;
}

void AddStoreMounts(const api::StoreAccess& access, std::string_view name, const std::string& files,
                    std::vector<SecretMount>* mounts) {
  const auto add = [&](std::string_view suffix, const std::string& secret, const char* directory) {
    if (!secret.empty())
      mounts->push_back(
          {fmt::format("{}{}{}", kSecretVolumePrefix, name, suffix), secret, files + directory});
  };
  add("", access.credentials_secret_name, "/credentials");
  add("-ca", access.ca_secret_name, "/ca");
  if (access.encryption) add("-keys", access.encryption->secret_name, "/keys");
}

}  // namespace

std::string ArchiveOwner(const ClusterContext& subject) {
  if (!subject.spec.object_storage) return "";
  // A copy of local mode's data directory does contain the UID.
  const std::string& home = subject.options.data_directory;
  return home.empty() ? subject.meta.uid : fmt::format("{}-{}", subject.meta.uid, Digest(home));
}

ConfigValues ObjectStorageDefaults(const api::ClusterSpec& spec) {
  if (!spec.object_storage) return {};
  return {{"follower.fetch.last.tiered.offset.enable", "true"}, {"log.local.retention.ms", "3600000"}};
}

ConfigValues ObjectStorageProperties(const ClusterContext& subject, Role role) {
  ConfigValues properties = RestoreProperties(subject);
  if (!subject.spec.object_storage) return properties;
  const api::ObjectStorage& storage = *subject.spec.object_storage;
  const auto add = [&](std::string_view key, const std::string& value) {
    if (!value.empty()) properties[fmt::format("dohle.object.storage.{}", key)] = value;
  };
  for (const auto& [key, value] : StoreAccessSettings(storage, kStoreFilesPath)) add(key, value);
  add("kms.key", storage.kms_key);
  add("owner", ArchiveOwner(subject));
  add("previous.owner", storage.take_over_from);
  add("cache.bytes", ReducedCacheBytes(subject.spec, role));
  if (storage.tier_by_default) add("tier.by.default", "true");
  if (storage.encryption) add("encryption.key", storage.encryption->key);
  if (const auto& backup = storage.backup) {
    properties["dohle.backup.enable"] = "true";
    properties["dohle.backup.interval.ms"] = std::to_string(int64_t{1000} * backup->interval_seconds);
    properties["dohle.backup.retention.ms"] = std::to_string(int64_t{86'400'000} * backup->retention_days);
  }
  return properties;
}

ConfigValues RestoreProperties(const ClusterContext& subject) {
  const api::ClusterRestore* restore = subject.restore();
  if (restore == nullptr) return {};
  const std::optional<api::ObjectStorage>& storage = subject.spec.object_storage;
  ConfigValues settings;
  if (restore->from) settings = StoreAccessSettings(*restore->from, kRestoreFilesPath);
  if (storage) settings.emplace("url", storage->url);
  settings["time"] = restore->time;
  settings["point"] = std::to_string(*subject.restore_point);
  settings["brokers"] = std::to_string(subject.spec.brokers);
  settings["take.over.from"] = restore->take_over_from;
  if (restore->allow_partial) settings["allow.partial"] = "true";
  ConfigValues properties;
  for (const auto& [key, value] : settings) {
    if (!value.empty()) properties["dohle.restore." + key] = value;
  }
  return properties;
}

std::vector<SecretMount> ObjectStorageMounts(const api::ClusterSpec& spec) {
  std::vector<SecretMount> mounts;
  if (spec.object_storage) AddStoreMounts(*spec.object_storage, "store", kStoreFilesPath, &mounts);
  return mounts;
}

std::vector<SecretMount> ObjectStorageMounts(const ClusterContext& subject) {
  std::vector<SecretMount> mounts = ObjectStorageMounts(subject.spec);
  if (const api::ClusterRestore* restore = subject.restore(); restore != nullptr && restore->from)
    AddStoreMounts(*restore->from, "restore", kRestoreFilesPath, &mounts);
  return mounts;
}

api::StringPairs WorkloadIdentityAnnotations(const ClusterContext& subject) {
  // An account has only one identity, and the Cluster's own store takes precedence.
  if (const auto& storage = subject.spec.object_storage;
      storage && !storage->service_account_annotations.empty())
    return storage->service_account_annotations;
  const api::ClusterRestore* restore = subject.restore();
  return restore != nullptr && restore->from ? restore->from->service_account_annotations
                                             : api::StringPairs();
}

api::StringPairs WorkloadIdentityLabels(const ClusterContext& subject) {
  api::StringPairs labels;
  for (const auto& [key, value] : WorkloadIdentityAnnotations(subject)) {
    if (key == "azure.workload.identity/client-id")
      labels.emplace_back("azure.workload.identity/use", "true");
  }
  return labels;
}

std::vector<api::FieldError> CheckArchiveDirectory(const api::ClusterSpec& spec, const Options& options) {
  std::vector<api::FieldError> errors;
  if (!spec.object_storage) return errors;
  const StatusOr<object_store::Url> url = object_store::ParseUrl(spec.object_storage->url);
  if (!url.ok() || url->scheme != object_store::Scheme::kFile) return errors;
  const std::string path = "spec.objectStorage.url";
  if (options.addressing == Addressing::kPodIp) {
    if (!options.data_directory.empty() && IsInDirectory(url->bucket, options.data_directory))
      api::AddError(errors, path,
                    "must not be in {}, where the operator deletes files. Choose another directory",
                    options.data_directory);
    return errors;
  }
  const Json shared = SharedStorageAt(url->bucket, spec.pod_template);
  if (shared.is_null() || shared != SharedStorageAt(url->bucket, PodTemplateOf(spec, Role::kController))) {
    api::AddError(errors, path,
                  "names the directory {}, which the nodes do not share. Use a bucket. For a trial on a "
                  "single Node, mount the same claim there in {}",
                  url->bucket, shared.is_null() ? "spec.podTemplate" : "spec.controllers.podTemplate");
  }
  return errors;
}

}  // namespace dohle::resources
