#include "broker/server/api/api_table.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/env/sleep.h"

namespace dohle::server {
namespace {

constexpr absl::Duration kAclLoadCheckInterval = absl::Milliseconds(50);
constexpr absl::Duration kMaxAclLoadWait = absl::Seconds(10);

// Serves a request once the ACLs are loaded. If that takes too long, the connection is closed, so that the
// client retries.
env::Task<std::optional<kafka::EncodedMessage>> ServeAfterAclLoad(const authorizer::Authorizer& acls,
                                                                  const ServeFunction& serve,
                                                                  RequestContext& context,
                                                                  std::string_view body) {
  while (!acls.loaded()) {
    if (context.connection.closed || acls.clock().Now() - context.received_at > kMaxAclLoadWait) {
      context.CloseConnection();
      co_return std::nullopt;
    }
    co_await env::Sleep(kAclLoadCheckInterval);
  }
  co_return co_await serve(context, body);
}

// Adds the rules that apply to all APIs of a controller listener. Broker listeners do not need them, because
// they open only after the ACLs are loaded, and their Fetch handler recognizes the followers.
void GuardControllerApi(const ApiAuthorization& authorization, ServedApi* api) {
  api->may_act_as_node = [acls = authorization.authorizer](RequestContext& context) {
    context.authorizer = acls;
    return IsAllowed(context, AclOperation::kClusterAction, AclResource::Cluster(), Audit::kNever);
  };
  api->serve = [authorization, serve = std::move(api->serve)](RequestContext& context,
                                                              std::string_view body) {
    const bool ready = authorization.authorizer->loaded() ||
                       authorization.early_start_listeners.contains(context.connection.listener_name);
    if (ready) return serve(context, body);
    return ServeAfterAclLoad(*authorization.authorizer, serve, context, body);
  };
}

}  // namespace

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
    if (!on_broker && has_authorizer()) GuardControllerApi(authorization_, &api);
    if (!on_broker || row.route != Route::kActiveController) continue;
    api.serve = [forwarder = forwarder_, quotas = quotas_, accept = row.accept, serve = row.api.serve](
                    RequestContext& context, std::string_view body) {
      if (quotas != nullptr && quotas->limits_requests()) BeginThrottling(*quotas, context);
      return forwarder.ServeOnActiveController(context, body, accept, serve);
    };
  }
  return std::make_unique<const Dispatcher>(std::move(apis), metrics, role,
                                            [&partitions = partitions_] { return partitions.size(); });
}

}  // namespace dohle::server
