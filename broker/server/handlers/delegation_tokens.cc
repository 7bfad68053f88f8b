#include "broker/server/handlers/delegation_tokens.h"

#include "broker/server/api/error_mapping.h"
#include "lib/kafka/messages/create_delegation_token_request.h"
#include "lib/kafka/messages/create_delegation_token_response.h"
#include "lib/kafka/messages/describe_delegation_token_request.h"
#include "lib/kafka/messages/describe_delegation_token_response.h"
#include "lib/kafka/messages/expire_delegation_token_request.h"
#include "lib/kafka/messages/expire_delegation_token_response.h"
#include "lib/kafka/messages/renew_delegation_token_request.h"
#include "lib/kafka/messages/renew_delegation_token_response.h"

namespace dohle::server {
namespace {

constexpr int64_t kNoTokenTimestamp = -1;

template <typename Response>
Response TokenNotAllowed() {
  Response response;
  response.error_code = Code(kafka::ErrorCode::kDelegationTokenRequestNotAllowed);
  return response;
}

}  // namespace

env::Task<kafka::CreateDelegationTokenResponse> CreateDelegationTokenHandler::Handle(RequestContext&,
                                                                                     const Request& request) {
  Response response = TokenNotAllowed<Response>();
  response.principal_type = response.token_requester_principal_type = "User";
  response.principal_name = response.token_requester_principal_name = "ANONYMOUS";
  if (request.owner_principal_name && !request.owner_principal_name->empty()) {
    response.principal_type = request.owner_principal_type.value_or(kafka::Text());
    response.principal_name = *request.owner_principal_name;
  }
  response.issue_timestamp_ms = response.expiry_timestamp_ms = response.max_timestamp_ms = kNoTokenTimestamp;
  co_return response;
}

env::Task<kafka::RenewDelegationTokenResponse> RenewDelegationTokenHandler::Handle(RequestContext&,
                                                                                   const Request&) {
  Response response = TokenNotAllowed<Response>();
  response.expiry_timestamp_ms = kNoTokenTimestamp;
  co_return response;
}

env::Task<kafka::ExpireDelegationTokenResponse> ExpireDelegationTokenHandler::Handle(RequestContext&,
                                                                                     const Request&) {
  Response response = TokenNotAllowed<Response>();
  response.expiry_timestamp_ms = kNoTokenTimestamp;
  co_return response;
}

env::Task<kafka::DescribeDelegationTokenResponse> DescribeDelegationTokenHandler::Handle(RequestContext&,
                                                                                         const Request&) {
  co_return TokenNotAllowed<Response>();
}

}  // namespace dohle::server
