// The table of the APIs that a node serves. An API that is not in the table is neither served nor reported
// by ApiVersions. Each file in broker/server/handlers adds the rows for its handlers:
//
//   env::Task<kafka::HeartbeatResponse> HandleHeartbeat(RequestContext& context,
//                                                       const kafka::HeartbeatRequest& request,
//                                                       GroupCoordinator& groups);
//
//   table.Add(Route::kLocal, {0, 4}, OnGroup(AclOperation::kRead), &HandleHeartbeat, groups);
//
// The table is filled once at startup, and it is not thread-safe.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/replica/partition/partition_registry.h"
#include "broker/server/api/forwarding.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/api/serve_api.h"
#include "broker/server/network/dispatcher.h"

namespace dohle::server {

// Determines the node on which the handler of an API runs.
enum class Route {
  // The handler runs on the node that receives the request.
  kLocal,
  // The handler runs on the active controller, to which brokers forward the request (KIP-590).
  kActiveController,
  // Like kLocal, but a controller also accepts the request inside an Envelope. The handler itself forwards
  // the parts that the controller must serve.
  kLocalOrEnvelope,
};

// Determines how the rows of a table are authorized.
struct ApiAuthorization {
  authorizer::Authorizer* authorizer = nullptr;  // If it is null, every client may do everything.
  // The controller listeners that serve super users before the ACLs are loaded. On the others, requests wait.
  std::set<std::string> early_start_listeners;
};

class ApiTable {
 public:
  struct Row {
    ServedApi api;
    Route route;
    // A bit set of kafka::kOnBroker and kafka::kOnController. Add() sets the listeners of Apache Kafka.
    uint8_t listeners;
    AcceptFunction accept;  // Checks that a request is well-formed before a broker forwards it.
  };

  // The number of replicas in `partitions` determines how large a request may be. The references and the
  // authorizer must outlive the dispatchers, and so must `quotas`. If `quotas` is null, no client is throttled.
  ApiTable(RecordWorkers& workers, Forwarder forwarder, const replica::PartitionRegistry& partitions,
           ApiAuthorization authorization = {}, ClientQuotas* quotas = nullptr)
      : workers_(workers),
        forwarder_(forwarder),
        partitions_(partitions),
        authorization_(std::move(authorization)),
        quotas_(quotas) {}

  bool has_authorizer() const { return authorization_.authorizer != nullptr; }

  // Adds the API of `handler`. `versions` must name exactly the versions that work, and the function aborts
  // if the schema lacks one of them. permission.h lists the forms of `permission`. The node that runs the
  // handler checks it, so for a forwarded request that is the active controller.
  //
  // Each call of the handler receives `arguments` after its context and request. The row stores a copy of an
  // argument that the handler takes by value. An argument that the handler takes by reference must outlive
  // the dispatchers. The caller may adjust the returned row until it adds the next one.
  template <typename Request, typename Response, typename... Components, typename... Arguments>
  Row& Add(Route route, kafka::VersionRange versions, PermissionFor<Request, Response> permission,
           Handler<Request, Response, Components...> handler, Arguments&&... arguments) {
    static_assert(((std::is_lvalue_reference_v<Arguments> || !std::is_reference_v<Components>) && ...),
                  "The handler must take a temporary argument by value.");
    auto serve = [&workers = workers_, acls = authorization_.authorizer, quotas = quotas_, permission,
                  handler,
                  ... bound = Bound<Components>{arguments}](RequestContext& context, std::string_view body) {
      context.authorizer = acls;
      if (quotas != nullptr && quotas->limits_requests()) BeginThrottling(*quotas, context);
      return ServeApi<Request, Response, Components...>(context, body, workers, permission, handler,
                                                        bound.value...);
    };
    Row& row = AddRow(Request::kApiKey, route, versions, serve, &AcceptRequest<Request>);
    if constexpr (requires(Response response) { response.error_code; })
      row.api.refuse = &EncodeErrorResponse<Response>;
    return row;
  }

  // Returns a dispatcher for the listeners of `role`, which may outlive the table. `metrics` may be null.
  // Otherwise it must outlive the dispatcher. Aborts if two rows serve the same API on these listeners.
  std::unique_ptr<const Dispatcher> MakeDispatcher(ListenerRole role, RequestMetricsTable* metrics) const;

 private:
  // Holds a reference if T is a reference type, and otherwise a copy.
  template <typename T>
  struct Bound {
    T value;
  };

  Row& AddRow(kafka::ApiKey key, Route route, kafka::VersionRange versions, ServeFunction serve,
              AcceptFunction accept);

  RecordWorkers& workers_;
  const Forwarder forwarder_;
  const replica::PartitionRegistry& partitions_;
  const ApiAuthorization authorization_;
  ClientQuotas* const quotas_;
  std::vector<Row> rows_;
};

}  // namespace dohle::server
