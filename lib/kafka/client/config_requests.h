// Describes and changes the settings of any kind of resource. The admin classes and the tool build their operations
// on these two functions. admin.h describes the results, the errors and the threading.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/kafka/client/cluster_client.h"
#include "lib/kafka/messages/describe_configs_response.h"

namespace dohle::kafka::client {

struct ConfigQuery {
  Route route = {};
  int8_t type = 0;                      // The ConfigResource.Type of all resources.
  std::vector<std::string> names = {};  // They must be distinct.
  std::vector<std::string> keys = {};   // If this is empty, all keys are described.
  bool synonyms = false;
};

using DescribedConfigs = DescribeConfigsResponse::DescribeConfigsResult;
// Receives the index of a name and its settings, which are only valid during the call.
using ConfigVisitor = std::function<void(size_t index, const DescribedConfigs& described)>;

// Calls `visit` for each resource that is described without an error, and returns the status of each resource.
env::Task<std::vector<Status>> DescribeResourceConfigs(ClusterClient& client, ConfigQuery query,
                                                       ConfigVisitor visit);

struct ConfigAlteration {
  int8_t type = 0;  // ConfigResource.Type
  std::string name = {};
  // The new value for each key. nullopt resets the key to its default.
  std::vector<std::pair<std::string, std::optional<std::string>>> changes = {};
};

// Changes each resource atomically, and returns its status. The resources must be distinct.
env::Task<std::vector<Status>> AlterResourceConfigs(ClusterClient& client, Route route,
                                                    std::vector<ConfigAlteration> resources);
// Does the same for one resource.
env::Task<Status> AlterOneResource(ClusterClient& client, Route route, ConfigAlteration resource);

}  // namespace dohle::kafka::client
