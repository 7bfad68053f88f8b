#include "broker/server/config/object_storage_config.h"

#include <fmt/format.h>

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

}  // namespace

void CheckObjectStorage(const BrokerConfig& config, std::vector<ConfigIssue>& errors) {
  if (config.dohle_object_storage_url.empty()) return CheckWithoutStore(config, errors);
  if (!config.remote_log_storage_system_enable) {
    errors.push_back(
        {{kTieringSystemKey, kStoreUrlKey},
         "remote.log.storage.system.enable=false contradicts dohle.object.storage.url, which enables "
         "tiered storage. Remove one of the keys."});
  }
  const auto check = [&](const std::string& key, const Status& status) {
    if (!status.ok())
      errors.push_back({{key}, fmt::format("Invalid value for configuration {}: {}", key, Message(status))});
  };
  const StatusOr<object_store::Url> url = object_store::ParseUrl(config.dohle_object_storage_url);
  check(kStoreUrlKey, url.status());
  if (url.ok() && url->scheme == object_store::Scheme::kFile)
    return CheckDirectoryStore(config, url->bucket, errors);
  if (!config.dohle_object_storage_endpoint.empty())
    check(kStoreEndpointKey, object_store::ParseEndpoint(config.dohle_object_storage_endpoint).status());
}

}  // namespace dohle::server
