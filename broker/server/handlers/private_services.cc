#include "broker/server/handlers/private_services.h"

#include "broker/server/api/access.h"
#include "lib/env/run_on.h"

namespace dohle::server {

StatusOr<PrivateCall> AdmitPrivateCall(const RequestContext& context, kafka::PrivateRoute route,
                                       std::string_view field) {
  const kafka::PrivateApiInfo* info = kafka::ParsePrivateRequest(route, &field);
  if (info == nullptr)
    return absl::UnimplementedError("The active controller does not know this request. Upgrade it.");
  // The row of the carrier has already written the audit log.
  if (!IsAllowed(context, info->permission, AclResource::Cluster(), Audit::kNever))
    return absl::PermissionDeniedError("The principal lacks the permission for this request on the cluster.");
  return PrivateCall{
      info->api, std::string(field),
      route == kafka::PrivateRoute::kFromClient && IsAllowedOnCluster(context, AclOperation::kAlter)};
}

env::Task<StatusOr<std::string>> AsPrivateResult(env::Task<std::string> body) {
  std::string bytes = co_await std::move(body);
  co_return bytes;
}

env::Task<StatusOr<std::string>> PrivateServices::Serve(StatusOr<PrivateCall> call) const {
  if (!call.ok()) co_return call.status();
  const auto found = handlers_.find(call->api);
  if (found == handlers_.end()) co_return kafka::NotServedError(call->api);
  env::Task<StatusOr<std::string>> handle = found->second(*std::move(call));
  co_return co_await env::RunOn(*env_.executors.front(), std::move(handle));
}

}  // namespace dohle::server
