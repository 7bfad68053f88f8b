#include "broker/server/handlers/acls.h"

#include "broker/server/api/error_mapping.h"
#include "lib/kafka/messages/create_acls_request.h"
#include "lib/kafka/messages/create_acls_response.h"
#include "lib/kafka/messages/delete_acls_request.h"
#include "lib/kafka/messages/delete_acls_response.h"
#include "lib/kafka/messages/describe_acls_request.h"
#include "lib/kafka/messages/describe_acls_response.h"

namespace dohle::server {
namespace {

template <typename Result>
Result NoAuthorizerResult() {
  Result result;
  result.error_code = Code(kafka::ErrorCode::kSecurityDisabled);
  result.error_message = "No Authorizer is configured.";
  return result;
}

}  // namespace

env::Task<kafka::DescribeAclsResponse> DescribeAclsHandler::Handle(RequestContext&, const Request&) {
  Response response;
  response.error_code = Code(kafka::ErrorCode::kSecurityDisabled);
  response.error_message = "No Authorizer is configured on the broker";
  co_return response;
}

env::Task<kafka::CreateAclsResponse> CreateAclsHandler::Handle(RequestContext&, const Request& request) {
  Response response;
  response.results.assign(request.creations.size(), NoAuthorizerResult<Response::AclCreationResult>());
  co_return response;
}

env::Task<kafka::DeleteAclsResponse> DeleteAclsHandler::Handle(RequestContext&, const Request& request) {
  Response response;
  response.filter_results.assign(request.filters.size(),
                                 NoAuthorizerResult<Response::DeleteAclsFilterResult>());
  co_return response;
}

}  // namespace dohle::server
