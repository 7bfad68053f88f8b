#include "broker/controller/delegation_tokens.h"

#include <algorithm>
#include <utility>

#include "broker/controller/request_limits.h"
#include "broker/metadata/format.h"
#include "broker/metadata/raw_records.h"
#include "broker/metadata/record_identity.h"
#include "lib/kafka/scram.h"

namespace dohle::controller {
namespace {

using TokenRecord = kafka::DelegationTokenRecord;

// Adds a period that is not negative, without an overflow.
int64_t TimeAfter(int64_t time_ms, int64_t period_ms) {
  return time_ms > INT64_MAX - period_ms ? INT64_MAX : time_ms + period_ms;
}

// Returns `requested_ms` if it is positive and below `limit_ms`, and otherwise the limit.
int64_t LimitedPeriod(int64_t requested_ms, int64_t limit_ms) {
  return requested_ms > 0 ? std::min(requested_ms, limit_ms) : limit_ms;
}

bool HasExpired(const TokenRecord& token, int64_t now_ms) {
  return std::min(token.expiration_timestamp, token.max_timestamp) < now_ms;
}

VersionedRecord RemovalOf(const TokenRecord& token) {
  kafka::RemoveDelegationTokenRecord record;
  record.token_id = kafka::Text::Copy(token.token_id);
  return {std::move(record), 0};
}

ErrorCode CheckTokensEnabled(const DecisionContext& context) {
  if (context.config.delegation_token_secret_key.empty()) return ErrorCode::kDelegationTokenAuthDisabled;
  if (context.metadata_version() < metadata::kFirstMetadataVersionWithTokens)
    return ErrorCode::kUnsupportedVersion;
  return ErrorCode::kNone;
}

bool HasRoomForToken(const MetadataImage& image, const TokenRecord& token) {
  if (token.renewers.size() > kMaxTokenRenewers) return false;
  size_t bytes = token.owner.size();
  for (const kafka::Text& renewer : token.renewers) bytes += renewer.size();
  if (bytes > kMaxTokenPrincipalsBytes || image.others.size() >= kMaxSecurityRecords) return false;
  if (image.others.size() < kMaxTokensPerRequester) return true;
  const std::vector<TokenRecord> tokens = metadata::StoredRecords<TokenRecord>(image);
  // The requester counts instead of the owner, because a client can name any owner if there is no authorizer.
  size_t requested = 0;
  for (const TokenRecord& other : tokens) requested += other.requester == token.requester;
  return tokens.size() < kMaxDelegationTokens && requested < kMaxTokensPerRequester;
}

}  // namespace

kafka::Principal ParseTokenPrincipal(std::string_view text) {
  const size_t colon = std::min(text.find(':'), text.size());
  return {std::string(text.substr(0, colon)), std::string(text.substr(std::min(colon + 1, text.size())))};
}

kafka::CreateDelegationTokenResponse TokenPrincipals(const kafka::CreateDelegationTokenRequest& request,
                                                     const kafka::Principal& requester) {
  kafka::CreateDelegationTokenResponse response;
  response.principal_type = response.token_requester_principal_type = kafka::Text::Copy(requester.type);
  response.principal_name = response.token_requester_principal_name = kafka::Text::Copy(requester.name);
  if (request.owner_principal_name && !request.owner_principal_name->empty()) {
    response.principal_type = request.owner_principal_type.value_or(kafka::Text());
    response.principal_name = *request.owner_principal_name;
  }
  return response;
}

Decision<kafka::CreateDelegationTokenResponse> CreateDelegationToken(
    const DecisionContext& context, const kafka::CreateDelegationTokenRequest& request,
    const kafka::Principal& requester) {
  Decision<kafka::CreateDelegationTokenResponse> decision;
  kafka::CreateDelegationTokenResponse& response = decision.response = TokenPrincipals(request, requester);
  TokenRecord token;
  token.owner = fmt::format("{}:{}", response.principal_type.view(), response.principal_name.view());
  token.requester = requester.ToString();
  for (const auto& renewer : request.renewers)
    token.renewers.emplace_back(
        fmt::format("{}:{}", renewer.principal_type.view(), renewer.principal_name.view()));
  ErrorCode error = CheckTokensEnabled(context);
  if (error == ErrorCode::kNone && !HasRoomForToken(context.image, token))
    error = ErrorCode::kPolicyViolation;
  response.error_code = kafka::ToCode(error);
  if (error != ErrorCode::kNone) return decision;

  const ControllerConfig& config = context.config;
  response.issue_timestamp_ms = token.issue_timestamp = context.wall_ms;
  response.max_timestamp_ms = token.max_timestamp = TimeAfter(
      context.wall_ms, LimitedPeriod(request.max_lifetime_ms, config.delegation_token_max_lifetime_ms));
  response.expiry_timestamp_ms = token.expiration_timestamp =
      std::min(token.max_timestamp, TimeAfter(context.wall_ms, config.delegation_token_expiry_time_ms));
  response.token_id = token.token_id = ToString(context.random.NextUuid());
  response.hmac = kafka::DelegationTokenHmac(config.delegation_token_secret_key, token.token_id);
  decision.records.push_back({std::move(token), 0});
  return decision;
}

std::string FindTokenByHmac(const MetadataImage& image, std::string_view secret_key, std::string_view hmac) {
  for (const TokenRecord& token : metadata::StoredRecords<TokenRecord>(image)) {
    if (kafka::EqualInConstantTime(kafka::DelegationTokenHmac(secret_key, token.token_id), hmac))
      return std::string(token.token_id.view());
  }
  return "";
}

Decision<TokenChangeResult> ChangeDelegationToken(const DecisionContext& context, const TokenChange& change) {
  const auto refuse = [](ErrorCode error) { return Decision<TokenChangeResult>{{}, {error, 0}}; };
  if (const ErrorCode error = CheckTokensEnabled(context); error != ErrorCode::kNone) return refuse(error);
  std::optional<TokenRecord> token =
      metadata::FindStoredRecord<TokenRecord>(context.image, metadata::TokenIdentity(change.token_id));
  if (!token) return refuse(ErrorCode::kDelegationTokenNotFound);
  const bool renews = change.kind == TokenChange::Kind::kRenew;
  const bool expired = HasExpired(*token, context.wall_ms);
  if (renews && expired) return refuse(ErrorCode::kDelegationTokenExpired);
  const kafka::Text requester = change.requester.ToString();
  if (token->owner != requester && std::ranges::count(token->renewers, requester) == 0)
    return refuse(ErrorCode::kDelegationTokenOwnerMismatch);

  Decision<TokenChangeResult> decision;
  if (!renews && change.period_ms < 0) {
    decision.response.expiry_timestamp_ms = context.wall_ms;
    decision.records.push_back(RemovalOf(*token));
    return decision;
  }
  if (expired) return refuse(ErrorCode::kDelegationTokenExpired);
  const int64_t period_ms =
      renews ? LimitedPeriod(change.period_ms, context.config.delegation_token_expiry_time_ms)
             : change.period_ms;
  decision.response.expiry_timestamp_ms = token->expiration_timestamp =
      std::min(token->max_timestamp, TimeAfter(context.wall_ms, period_ms));
  decision.records.push_back({*std::move(token), 0});
  return decision;
}

Changes RemoveExpiredTokens(const DecisionContext& context) {
  Changes changes;
  for (const TokenRecord& token : metadata::StoredRecords<TokenRecord>(context.image)) {
    if (!HasExpired(token, context.wall_ms)) continue;
    changes.more = changes.records.size() == kMaxRecordsPerBatch;
    if (changes.more) break;
    changes.records.push_back(RemovalOf(token));
  }
  return changes;
}

}  // namespace dohle::controller
