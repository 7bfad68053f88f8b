#include "broker/server/handlers/delegation_token_apis.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/controller/delegation_tokens.h"
#include "broker/server/api/access.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/handlers/stored_records.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/describe_delegation_token_request.h"
#include "lib/kafka/messages/describe_delegation_token_response.h"
#include "lib/kafka/messages/expire_delegation_token_request.h"
#include "lib/kafka/messages/expire_delegation_token_response.h"
#include "lib/kafka/messages/renew_delegation_token_request.h"
#include "lib/kafka/messages/renew_delegation_token_response.h"
#include "lib/kafka/scram.h"

namespace dohle::server {
namespace {

using controller::TokenChange;

constexpr int64_t kNoTokenTimestamp = -1;

// Only the principal counts, because the protocol of a forwarded request is that of the controller listener.
bool MayUseTokens(const RequestContext& context) {
  const kafka::Principal& principal = context.connection.principal;
  return !principal.token_authenticated && principal != kafka::Principal();
}

// Returns the principal in a message in the form "User:alice".
template <typename Message>
std::string PrincipalText(const Message& message) {
  return fmt::format("{}:{}", message.principal_type.view(), message.principal_name.view());
}

kafka::ErrorCode CheckTokenCreation(const RequestContext& context,
                                    const kafka::CreateDelegationTokenRequest& request) {
  if (!MayUseTokens(context)) return kafka::ErrorCode::kDelegationTokenRequestNotAllowed;
  const kafka::CreateDelegationTokenResponse principals =
      controller::TokenPrincipals(request, context.connection.principal);
  const std::string owner = PrincipalText(principals);
  if (owner != context.connection.principal.ToString() &&
      !IsAllowed(context, AclOperation::kCreateTokens, AclResource{kafka::AclResourceType::kUser, owner})) {
    return kafka::ErrorCode::kDelegationTokenAuthorizationFailed;
  }
  const auto is_user = [](const auto& renewer) { return renewer.principal_type.view() == "User"; };
  if (!std::ranges::all_of(request.renewers, is_user)) return kafka::ErrorCode::kInvalidPrincipalType;
  // A record with an empty type could not be read by Apache Kafka, and one with a colon would change its meaning.
  const bool has_owner = request.owner_principal_name && !request.owner_principal_name->empty();
  const std::string_view type = request.owner_principal_type ? request.owner_principal_type->view() : "";
  if (has_owner && (type.empty() || type.find(':') != std::string_view::npos))
    return kafka::ErrorCode::kInvalidPrincipalType;
  return kafka::ErrorCode::kNone;
}

env::Task<kafka::CreateDelegationTokenResponse> HandleCreateDelegationToken(
    RequestContext& context, const kafka::CreateDelegationTokenRequest& request,
    DelegationTokenComponents components) {
  const kafka::Principal requester = context.connection.principal;
  kafka::ErrorCode error = CheckTokenCreation(context, request);
  if (error == kafka::ErrorCode::kNone) {
    auto created = co_await components.controller.CreateDelegationToken(request, requester);
    if (created.ok()) co_return *std::move(created);
    error = ControllerError(created.status());
  }
  kafka::CreateDelegationTokenResponse response = controller::TokenPrincipals(request, requester);
  response.error_code = Code(error);
  response.issue_timestamp_ms = response.expiry_timestamp_ms = response.max_timestamp_ms = kNoTokenTimestamp;
  co_return response;
}

template <typename Response>
env::Task<Response> ChangeToken(RequestContext& context, std::string_view hmac, TokenChange::Kind kind,
                                int64_t period_ms, DelegationTokenComponents components) {
  Response response;
  response.error_code = Code(kafka::ErrorCode::kDelegationTokenRequestNotAllowed);
  response.expiry_timestamp_ms = kNoTokenTimestamp;
  if (!MayUseTokens(context)) co_return response;
  TokenChange change{kind, "", period_ms, context.connection.principal};
  const metadata::ImagePtr image = components.metadata.Current();
  const auto find = [&] {
    change.token_id = controller::FindTokenByHmac(*image, components.secret_key, hmac);
  };
  co_await components.workers.light.Run(context.connection.client_host, find);
  const auto changed = co_await components.controller.ChangeDelegationToken(change);
  response.error_code = Code(changed.ok() ? changed->error : ControllerError(changed.status()));
  if (changed.ok()) response.expiry_timestamp_ms = changed->expiry_timestamp_ms;
  co_return response;
}

env::Task<kafka::RenewDelegationTokenResponse> HandleRenewDelegationToken(
    RequestContext& context, const kafka::RenewDelegationTokenRequest& request,
    DelegationTokenComponents components) {
  return ChangeToken<kafka::RenewDelegationTokenResponse>(context, request.hmac, TokenChange::Kind::kRenew,
                                                          request.renew_period_ms, std::move(components));
}

env::Task<kafka::ExpireDelegationTokenResponse> HandleExpireDelegationToken(
    RequestContext& context, const kafka::ExpireDelegationTokenRequest& request,
    DelegationTokenComponents components) {
  return ChangeToken<kafka::ExpireDelegationTokenResponse>(context, request.hmac, TokenChange::Kind::kExpire,
                                                           request.expiry_time_period_ms,
                                                           std::move(components));
}

// Returns whether the owner, the requester or a renewer of `token` is one of `principals`.
bool Involves(const kafka::DelegationTokenRecord& token,
              const std::set<std::string, std::less<>>& principals) {
  const auto is_listed = [&](std::string_view principal) { return principals.contains(principal); };
  return is_listed(token.owner) || is_listed(token.requester) ||
         std::ranges::any_of(token.renewers, is_listed);
}

using DescribedToken = kafka::DescribeDelegationTokenResponse::DescribedDelegationToken;

DescribedToken DescribeToken(const kafka::DelegationTokenRecord& token, std::string_view secret_key) {
  const auto split = [](std::string_view text, kafka::Text& type, kafka::Text& name) {
    kafka::Principal principal = controller::ParseTokenPrincipal(text);
    type = std::move(principal.type);
    name = std::move(principal.name);
  };
  DescribedToken described;
  split(token.owner, described.principal_type, described.principal_name);
  split(token.requester, described.token_requester_principal_type, described.token_requester_principal_name);
  for (const kafka::Text& text : token.renewers) {
    auto& renewer = described.renewers.emplace_back();
    split(text, renewer.principal_type, renewer.principal_name);
  }
  described.issue_timestamp = token.issue_timestamp;
  described.expiry_timestamp = token.expiration_timestamp;
  described.max_timestamp = token.max_timestamp;
  described.token_id = token.token_id;
  described.hmac = kafka::DelegationTokenHmac(secret_key, token.token_id);
  return described;
}

bool MayDescribeToken(const RequestContext& context, const DescribedToken& token) {
  const std::string owner = PrincipalText(token);
  return IsAllowed(context, AclOperation::kDescribe,
                   AclResource{kafka::AclResourceType::kDelegationToken, token.token_id.view()},
                   Audit::kIfAllowed) ||
         IsAllowed(context, AclOperation::kDescribeTokens, AclResource{kafka::AclResourceType::kUser, owner},
                   Audit::kIfAllowed);
}

env::Task<kafka::DescribeDelegationTokenResponse> HandleDescribeDelegationToken(
    RequestContext& context, const kafka::DescribeDelegationTokenRequest& request,
    DelegationTokenComponents components) {
  kafka::DescribeDelegationTokenResponse response;
  if (!MayUseTokens(context)) {
    response.error_code = Code(kafka::ErrorCode::kDelegationTokenRequestNotAllowed);
  } else if (components.secret_key.empty()) {
    response.error_code = Code(kafka::ErrorCode::kDelegationTokenAuthDisabled);
  }
  if (response.error_code != 0 || (request.owners && !AdmitEntries(context, request.owners->size())))
    co_return response;
  const std::set<std::string, std::less<>> requester{context.connection.principal.ToString()};
  std::vector<DescribedToken> of_others;
  const auto describe = [&](const metadata::MetadataImage& image) {
    std::set<std::string, std::less<>> owners;
    for (size_t i = 0; request.owners && i < request.owners->size(); ++i)
      owners.insert(PrincipalText((*request.owners)[i]));
    for (const auto& token : StoredRecords<kafka::DelegationTokenRecord>(image)) {
      if (request.owners && !Involves(token, owners)) continue;
      (Involves(token, requester) ? response.tokens : of_others)
          .push_back(DescribeToken(token, components.secret_key));
    }
  };
  co_await DescribeStoredRecords(context, components.metadata, components.workers, describe);
  // Permissions must be checked on the executor of the handler.
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (DescribedToken& token : of_others) {
    if (slice.IsOver()) co_await slice.Pause();
    if (MayDescribeToken(context, token)) response.tokens.push_back(std::move(token));
  }
  co_return response;
}

// Makes a broker forward the requests of `row` to the active controller, except those of clients that may not
// use tokens. The broker must refuse those itself, because Apache Kafka's controller trusts it to.
void ForwardIfAllowed(ApiTable::Row& row, const Forwarder& forwarder) {
  row.api.serve = [forwarder, accept = row.accept, serve = row.api.serve](RequestContext& context,
                                                                          std::string_view body) {
    if (context.dispatcher->role() == ListenerRole::kController || !MayUseTokens(context))
      return serve(context, body);
    return forwarder.ServeOnActiveController(context, body, accept, serve);
  };
}

}  // namespace

void AddDelegationTokenApis(ApiTable& table, const Forwarder& forwarder,
                            DelegationTokenComponents components) {
  ForwardIfAllowed(table.Add(Route::kLocalOrEnvelope, {1, 3}, CheckedByHandler(),
                             &HandleCreateDelegationToken, components),
                   forwarder);
  ForwardIfAllowed(
      table.Add(Route::kLocalOrEnvelope, {1, 2}, CheckedByHandler(), &HandleRenewDelegationToken, components),
      forwarder);
  ForwardIfAllowed(table.Add(Route::kLocalOrEnvelope, {1, 2}, CheckedByHandler(),
                             &HandleExpireDelegationToken, components),
                   forwarder);
  table.Add(Route::kLocal, {1, 3}, CheckedByHandler(), &HandleDescribeDelegationToken, components);
}

}  // namespace dohle::server
