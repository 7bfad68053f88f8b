#include "lib/kafka/client/config_requests.h"

#include <algorithm>

#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/messages/describe_configs_request.h"
#include "lib/kafka/messages/incremental_alter_configs_request.h"
#include "lib/kafka/messages/incremental_alter_configs_response.h"

namespace dohle::kafka::client {

env::Task<std::vector<Status>> DescribeResourceConfigs(ClusterClient& client, ConfigQuery query,
                                                       ConfigVisitor visit) {
  constexpr size_t kMaxFullDescriptions = 250;  // The response for all keys of a resource is large.
  ItemResults<Status> results(query.names.size());
  for (const Slice slice : SplitByCount(
           query.names.size(), query.keys.empty() ? kMaxFullDescriptions : kMaxItemsPerAdminRequest)) {
    DescribeConfigsRequest request;
    request.include_synonyms = query.synonyms;
    for (size_t i = slice.begin; i < slice.end; ++i) {
      request.resources.push_back({query.type, query.names[i], std::nullopt});
      if (!query.keys.empty())
        request.resources.back().configuration_keys.emplace(query.keys.begin(), query.keys.end());
      results.Expect(query.names[i], i);
    }
    auto response = co_await client.Call<DescribeConfigsResponse>(query.route, std::move(request));
    if (!response.ok()) co_return results.FailFrom(slice.begin, response.status());
    for (const DescribedConfigs& described : response->message.results) {
      const std::optional<size_t> index =
          results.Set(described.resource_name.view(), StatusOfEntry(described));
      if (index && described.error_code == 0) visit(*index, described);
    }
  }
  co_return results.Finish();
}

env::Task<std::vector<Status>> AlterResourceConfigs(ClusterClient& client, Route route,
                                                    std::vector<ConfigAlteration> resources) {
  constexpr int8_t kSet = 0, kDelete = 1;  // AlterConfigOp.OpType
  ItemResults<Status, std::pair<int8_t, std::string_view>> results(resources.size());
  std::vector<size_t> costs;
  for (const ConfigAlteration& resource : resources)
    costs.push_back(std::max<size_t>(resource.changes.size(), 1));
  for (const Slice slice : SplitByCost(costs)) {
    IncrementalAlterConfigsRequest request;
    for (size_t i = slice.begin; i < slice.end; ++i) {
      request.resources.push_back({resources[i].type, resources[i].name, {}});
      for (const auto& [key, value] : resources[i].changes)
        request.resources.back().configs.push_back({key, value ? kSet : kDelete, value});
      results.Expect({resources[i].type, resources[i].name}, i);
    }
    auto response = co_await client.Call<IncrementalAlterConfigsResponse>(route, std::move(request));
    if (!response.ok()) co_return results.FailFrom(slice.begin, response.status());
    for (const auto& altered : response->message.responses)
      results.Set({altered.resource_type, altered.resource_name.view()}, StatusOfEntry(altered));
  }
  co_return results.Finish();
}

env::Task<Status> AlterOneResource(ClusterClient& client, Route route, ConfigAlteration resource) {
  std::vector<ConfigAlteration> resources;
  resources.push_back(std::move(resource));
  const std::vector<Status> results =
      co_await AlterResourceConfigs(client, std::move(route), std::move(resources));
  co_return results.front();
}

}  // namespace dohle::kafka::client
