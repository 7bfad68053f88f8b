#include "broker/server/api/api_table.h"

#include <utility>

#include "lib/base/check.h"

namespace dohle::server {

ApiTable::Row& ApiTable::AddRow(kafka::ApiKey key, Route route, kafka::VersionRange versions,
                                ServeFunction serve, AcceptFunction accept) {
  const kafka::ApiInfo* schema = kafka::FindApi(static_cast<int16_t>(key));
  DOHLE_CHECK(schema != nullptr && schema->versions.contains(versions.min) &&
              schema->versions.contains(versions.max));
  rows_.push_back({{key, versions, versions, std::move(serve)}, route, schema->listeners, accept});
  return rows_.back();
}

std::unique_ptr<const Dispatcher> ApiTable::MakeDispatcher(ListenerRole role,
                                                           RequestMetricsTable* metrics) const {
  const bool on_broker = role == ListenerRole::kBroker;
  std::vector<ServedApi> apis;
  for (const Row& row : rows_) {
    if ((row.listeners & (on_broker ? kafka::kOnBroker : kafka::kOnController)) == 0) continue;
    ServedApi& api = apis.emplace_back(row.api);
    api.forwardable = !on_broker && row.route != Route::kLocal;
    if (!on_broker || row.route != Route::kActiveController) continue;
    api.serve = [forwarder = forwarder_, accept = row.accept, serve = row.api.serve](RequestContext& context,
                                                                                     std::string_view body) {
      return forwarder.ServeOnActiveController(context, body, accept, serve);
    };
  }
  return std::make_unique<const Dispatcher>(std::move(apis), metrics, role,
                                            [&partitions = partitions_] { return partitions.size(); });
}

}  // namespace dohle::server
