#include "broker/metadata/image.h"

#include <algorithm>

#include "fmt/core.h"
#include "lib/base/check.h"

namespace dohle::metadata {

DirectoryId PartitionRegistration::DirectoryOf(NodeId broker) const {
  for (size_t i = 0; i < replicas.size() && i < directories.size(); ++i) {
    if (replicas[i] == broker) return directories[i];
  }
  return kUnassignedDirectory;
}

const ListenerEndpoint* BrokerRegistration::Endpoint(std::string_view listener) const {
  const auto found = std::ranges::find(endpoints, listener, &ListenerEndpoint::name);
  return found == endpoints.end() ? nullptr : &*found;
}

int16_t FeaturesImage::Level(std::string_view feature) const {
  if (feature == kKraftVersion) return kraft_version;
  const auto found = finalized.find(feature);
  return found == finalized.end() ? int16_t{0} : found->second;
}

std::string ToString(const ConfigResource& resource) {
  using enum ConfigResourceType;
  static const std::map<ConfigResourceType, std::string_view> kNames = {{kTopic, "TOPIC"},
                                                                        {kBroker, "BROKER"},
                                                                        {kBrokerLogger, "BROKER_LOGGER"},
                                                                        {kClientMetrics, "CLIENT_METRICS"},
                                                                        {kGroup, "GROUP"}};
  const std::string_view type = kNames.contains(resource.type) ? kNames.at(resource.type) : "UNKNOWN";
  return fmt::format("ConfigResource(type={}, name='{}')", type, resource.name);
}

std::string ConfigsImage::Key(ConfigResourceType type, std::string_view name) {
  std::string key(1, static_cast<char>(type));
  key += name;
  return key;
}

ConfigResource ConfigsImage::Resource(std::string_view key) {
  DOHLE_CHECK(!key.empty());
  return {static_cast<ConfigResourceType>(key.front()), std::string(key.substr(1))};
}

const ConfigMap& ConfigsImage::Find(ConfigResourceType type, std::string_view name) const {
  static const ConfigMap kNone;
  const ConfigMap* found = by_resource.Find(std::string_view(Key(type, name)));
  return found == nullptr ? kNone : *found;
}

std::optional<kafka::KeyOrder> MetadataImage::KeyOrderOf(const TopicImage* topic) const {
  if (topic == nullptr) return std::nullopt;
  return kafka::KeyOrder::Of(configs.Topic(topic->name), topic->partition_count());
}

}  // namespace dohle::metadata
