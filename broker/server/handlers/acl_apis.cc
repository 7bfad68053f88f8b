#include "broker/server/handlers/acl_apis.h"

#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/controller/acls.h"
#include "broker/controller/decision_runner.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/config/abbreviate.h"
#include "lib/env/address_bytes.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/messages/describe_acls_request.h"
#include "lib/kafka/messages/describe_acls_response.h"

namespace dohle::server {
namespace {

using kafka::CreateAclsRequest;
using kafka::CreateAclsResponse;
using kafka::DeleteAclsRequest;
using kafka::DeleteAclsResponse;
using kafka::DescribeAclsResponse;
using kafka::ErrorCode;

constexpr std::string_view kNoAuthorizerMessage = "No Authorizer is configured.";

// Gives each of the `count` entries of a request the same error. `message` must outlive the results.
template <typename Result>
void FailAclEntries(RequestContext& context, size_t count, ErrorCode error, std::string_view message,
                    std::vector<Result>* results) {
  if (!AdmitEntries(context, count)) return;
  Result result;
  result.error_code = Code(error);
  result.error_message = kafka::Text(message);
  results->assign(count, result);
}

// Keeps the message of a failed call to the controller alive until the response has been encoded.
std::string_view KeepMessage(RequestContext& context, const Status& status) {
  const auto message = std::make_shared<const std::string>(ControllerMessage(status));
  context.Keep(message);
  return *message;
}

CreateAclsResponse RefuseCreateAcls(RequestContext& context, const CreateAclsRequest& request,
                                    ErrorCode refusal) {
  CreateAclsResponse response;
  FailAclEntries(context, request.creations.size(), refusal, RefusalMessage(refusal), &response.results);
  return response;
}

DeleteAclsResponse RefuseDeleteAcls(RequestContext& context, const DeleteAclsRequest& request,
                                    ErrorCode refusal) {
  DeleteAclsResponse response;
  FailAclEntries(context, request.filters.size(), refusal, RefusalMessage(refusal), &response.filter_results);
  return response;
}

// Apache Kafka accepts such an ACL without a hint, although a denial that never applies is dangerous.
void WarnOfUnmatchableHosts(const CreateAclsRequest& request, const CreateAclsResponse& response) {
  for (size_t i = 0; i < request.creations.size(); ++i) {
    const std::string_view host = request.creations[i].host;
    if (response.results[i].error_code != 0 || host == kafka::kAclWildcard) continue;
    if (env::AddressRange::Parse(host).ok() ||
        env::HostOfAddressBytes(env::WithoutIpv4Mapping(env::AddressBytes(host))) == host)
      continue;
    log::LimitedWarning(
        "authorizer",
        "A new ACL for {} has the host {}, which matches no client. Use *, a range or an IP address, "
        "and write an IPv6 address in the form 0:0:0:0:0:0:0:1.",
        Abbreviate(request.creations[i].principal.view()), Abbreviate(host));
    return;
  }
}

env::Task<CreateAclsResponse> HandleCreateAcls(RequestContext& context, const CreateAclsRequest& request,
                                               controller::Controller& controller) {
  CreateAclsResponse response;
  const size_t count = request.creations.size();
  if (context.authorizer == nullptr) {
    FailAclEntries(context, count, ErrorCode::kSecurityDisabled, kNoAuthorizerMessage, &response.results);
    co_return response;
  }
  context.AllowNext();
  StatusOr<CreateAclsResponse> outcome =
      co_await controller.runner().ServeClient(controller::CreateAcls, request);
  if (outcome.ok()) {
    WarnOfUnmatchableHosts(request, *outcome);
    co_return std::move(*outcome);
  }
  FailAclEntries(context, count, ControllerError(outcome.status()), KeepMessage(context, outcome.status()),
                 &response.results);
  co_return response;
}

env::Task<DeleteAclsResponse> HandleDeleteAcls(RequestContext& context, const DeleteAclsRequest& request,
                                               controller::Controller& controller) {
  DeleteAclsResponse response;
  const size_t count = request.filters.size();
  if (context.authorizer == nullptr) {
    FailAclEntries(context, count, ErrorCode::kSecurityDisabled, kNoAuthorizerMessage,
                   &response.filter_results);
    co_return response;
  }
  context.AllowNext();
  StatusOr<DeleteAclsResponse> outcome =
      co_await controller.runner().ServeClient(controller::DeleteAcls, request);
  if (outcome.ok()) co_return std::move(*outcome);
  FailAclEntries(context, count, ControllerError(outcome.status()), KeepMessage(context, outcome.status()),
                 &response.filter_results);
  co_return response;
}

// Returns the ACLs that match `filter`, grouped by their pattern. The response borrows from `acls`.
DescribeAclsResponse DescribeMatchingAcls(const metadata::AclsImage& acls, const kafka::AclFilter& filter) {
  std::vector<const kafka::Acl*> matching;
  for (const auto& [id, acl] : acls.by_id()) {
    if (filter.Matches(*acl)) matching.push_back(acl.get());
  }
  const auto pattern_of = [](const kafka::Acl* acl) {
    return std::tie(acl->resource_type, acl->resource_name, acl->pattern_type);
  };
  std::ranges::sort(matching, {}, pattern_of);
  DescribeAclsResponse response;
  const kafka::Acl* previous = nullptr;
  for (const kafka::Acl* acl : matching) {
    if (previous == nullptr || pattern_of(previous) != pattern_of(acl)) {
      response.resources.push_back({static_cast<int8_t>(acl->resource_type),
                                    acl->resource_name,
                                    static_cast<int8_t>(acl->pattern_type),
                                    {}});
    }
    response.resources.back().acls.push_back({acl->principal, acl->host, static_cast<int8_t>(acl->operation),
                                              static_cast<int8_t>(acl->permission)});
    previous = acl;
  }
  return response;
}

env::Task<DescribeAclsResponse> HandleDescribeAcls(RequestContext& context,
                                                   const kafka::DescribeAclsRequest& request,
                                                   RecordWorkers& workers) {
  // This estimates the memory of one ACL in the response, whose text is borrowed.
  constexpr size_t kDescribedAclBytes = 128;
  DescribeAclsResponse response;
  if (context.authorizer == nullptr) {
    response.error_code = Code(ErrorCode::kSecurityDisabled);
    response.error_message = "No Authorizer is configured on the broker";
    co_return response;
  }
  const std::shared_ptr<const metadata::AclsImage> acls = context.authorizer->acls();
  context.Keep(acls);
  if (!context.ChargeMemory(acls->size() * kDescribedAclBytes)) co_return response;
  const auto describe = [&] { response = DescribeMatchingAcls(*acls, kafka::AclFilter::From(request)); };
  co_await workers.light.Run(context.connection.client_host, describe);
  co_return response;
}

}  // namespace

void AddAclApis(ApiTable& table, controller::Controller& controller, RecordWorkers& workers) {
  // Without an authorizer, the response does not depend on the controller, so the client need not wait for one.
  const Route route = table.has_authorizer() ? Route::kActiveController : Route::kLocalOrEnvelope;
  const OnCluster alter(AclOperation::kAlter);
  table.Add(Route::kLocal, {1, 3}, OnCluster(AclOperation::kDescribe), &HandleDescribeAcls, workers);
  table.Add(route, {1, 3}, {alter, &RefuseCreateAcls}, &HandleCreateAcls, controller);
  table.Add(route, {1, 3}, {alter, &RefuseDeleteAcls}, &HandleDeleteAcls, controller);
}

}  // namespace dohle::server
