#include "broker/server/config/object_storage_config.h"

#include <fmt/format.h>

#include "lib/backup/messages.h"
#include "lib/object_store/url.h"

namespace dohle::server {
namespace {

constexpr char kStoreUrlKey[] = "dohle.object.storage.url";
constexpr char kStoreEndpointKey[] = "dohle.object.storage.endpoint";
constexpr char kTieringSystemKey[] = "remote.log.storage.system.enable";

void CheckWithoutStore(const BrokerConfig& config, std::vector<ConfigIssue>& errors) {
  if (config.remote_log_storage_system_enable) {
    errors.push_back(
        {{kTieringSystemKey},
         "remote.log.storage.system.enable=true requires dohle.object.storage.url. Dohle loads no "
         "storage plugin, and cannot read the records that Apache Kafka has tiered. Set the URL, "
         "or remove the key."});
  }
  if (config.dohle_backup_enable) {
    errors.push_back(
        {{"dohle.backup.enable"},
         "dohle.backup.enable=true requires dohle.object.storage.url. Set the URL, or remove the key."});
  }
  if (config.dohle_object_storage_tier_by_default) {
    errors.push_back(
        {{"dohle.object.storage.tier.by.default"},
         "dohle.object.storage.tier.by.default=true requires dohle.object.storage.url. Set the URL, "
         "or remove the key."});
  }
}

void CheckDirectoryStore(const BrokerConfig& config, const std::string& path,
                         std::vector<ConfigIssue>& errors) {
  const auto refuse = [&](const std::string& key) {
    errors.push_back({{key}, fmt::format("{} cannot be used with a file:// URL. Remove the key.", key)});
  };
  if (!config.dohle_object_storage_endpoint.empty()) refuse(kStoreEndpointKey);
  if (!config.dohle_object_storage_kms_key.empty()) refuse("dohle.object.storage.kms.key");
  for (const std::string& directory : config.log_dirs) {
    if (!(path + "/").starts_with(directory.ends_with('/') ? directory : directory + "/")) continue;
    errors.push_back(
        {{kStoreUrlKey, "log.dirs", "log.dir"},
         fmt::format("{} is inside the log directory {}, which may only contain partitions. Choose "
                     "another directory that all nodes share.",
                     kStoreUrlKey, directory)});
  }
}

void CheckParsed(const std::string& key, const Status& status, std::vector<ConfigIssue>& errors) {
  if (!status.ok())
    errors.push_back({{key}, fmt::format("Invalid value for configuration {}: {}", key, Message(status))});
}

void CheckRestore(const BrokerConfig& config, std::vector<ConfigIssue>& errors) {
  if (!config.dohle_restore_time.empty())
    CheckParsed("dohle.restore.time", backup::ParseTime(config.dohle_restore_time).status(), errors);
  if (!config.dohle_restore_endpoint.empty())
    CheckParsed("dohle.restore.endpoint", object_store::ParseEndpoint(config.dohle_restore_endpoint).status(),
                errors);
  if (!config.dohle_restore_url.empty()) {
    CheckParsed("dohle.restore.url", object_store::ParseUrl(config.dohle_restore_url).status(), errors);
  } else if (!config.dohle_restore_time.empty() || config.dohle_restore_point >= 0) {
    errors.push_back({{"dohle.restore.time", "dohle.restore.point"},
                      "dohle.restore.time and dohle.restore.point require dohle.restore.url. Set the URL, or "
                      "remove these keys."});
  }
}

}  // namespace

void CheckObjectStorage(const BrokerConfig& config, std::vector<ConfigIssue>& errors) {
  CheckRestore(config, errors);
  if (config.dohle_object_storage_url.empty()) return CheckWithoutStore(config, errors);
  if (!config.remote_log_storage_system_enable) {
    errors.push_back(
        {{kTieringSystemKey, kStoreUrlKey},
         "remote.log.storage.system.enable=false contradicts dohle.object.storage.url, which enables "
         "tiered storage. Remove one of the keys."});
  }
  const StatusOr<object_store::Url> url = object_store::ParseUrl(config.dohle_object_storage_url);
  CheckParsed(kStoreUrlKey, url.status(), errors);
  if (url.ok() && url->scheme == object_store::Scheme::kFile)
    return CheckDirectoryStore(config, url->bucket, errors);
  if (!config.dohle_object_storage_endpoint.empty())
    CheckParsed(kStoreEndpointKey, object_store::ParseEndpoint(config.dohle_object_storage_endpoint).status(),
                errors);
}

}  // namespace dohle::server
