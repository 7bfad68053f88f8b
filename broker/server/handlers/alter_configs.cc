#include "broker/server/handlers/alter_configs.h"

#include <utility>

#include "broker/controller/controller.h"
#include "broker/server/api/forwarding.h"
#include "broker/server/api/services.h"
#include "broker/server/handlers/alter_checks.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/network/request_context.h"
#include "broker/server/node/controller_channel.h"
#include "lib/kafka/messages/alter_configs_request.h"
#include "lib/kafka/messages/alter_configs_response.h"

namespace dohle::server {
namespace {

using kafka::AlterConfigsRequest;
using kafka::AlterConfigsResponse;
using Result = AlterConfigsResponse::AlterConfigsResourceResponse;

ResourceChange ToChange(const AlterConfigsRequest::AlterConfigsResource& resource, bool validate_only) {
  ResourceChange change{resource.resource_type, std::string(resource.resource_name.view()), {}};
  change.validate_only = validate_only;
  change.replaces_all = true;
  for (const auto& config : resource.configs) {
    ConfigChange one{std::string(config.name.view()), AlterOp::kSet, {}};
    if (config.value) one.value = std::string(config.value->view());
    change.changes.push_back(std::move(one));
  }
  return change;
}

env::Task<StatusOr<AlterConfigsResponse>> ForwardRemainingResources(RequestContext& context,
                                                                    const AlterConfigsRequest& request) {
  if (!context.services.controller_channel.is_local() &&
      context.dispatcher->role() == ListenerRole::kBroker) {
    StatusOr<AlterConfigsResponse> forwarded = co_await ForwardPart<AlterConfigsResponse>(context, request);
    // kAborted means that this node has become the active controller in the meantime.
    if (!absl::IsAborted(forwarded.status())) co_return forwarded;
  }
  co_return co_await context.services.controller.AlterConfigs(request);
}

}  // namespace

env::Task<AlterConfigsResponse> AlterConfigsHandler::Handle(RequestContext& context,
                                                            const AlterConfigsRequest& request) {
  context.AllowNext();
  AlterConfigsRequest forward;
  const auto to_change = [&](const auto& resource) { return ToChange(resource, request.validate_only); };
  auto answers =
      co_await PreprocessResources<AlterConfigsRequest, Result>(context, request, &forward, to_change);
  if (!forward.resources.empty()) {
    StatusOr<AlterConfigsResponse> done = co_await ForwardRemainingResources(context, forward);
    AddControllerResults(forward, std::move(done), &answers);
  }
  co_return InOrder<AlterConfigsRequest, AlterConfigsResponse>(request, std::move(answers));
}

}  // namespace dohle::server
