// Decides changes to delegation tokens (KIP-48, KIP-373). The error codes are Apache Kafka's. The metadata
// does not hold a token's HMAC, because every node derives it from the token's id and the secret key.
//
// All functions are pure. The caller has checked that the connection may use tokens, and the permissions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/controller/decision.h"
#include "lib/kafka/messages/create_delegation_token_request.h"
#include "lib/kafka/messages/create_delegation_token_response.h"
#include "lib/kafka/principal.h"

namespace dohle::controller {

// Any user may create tokens, and they count towards kMaxSecurityRecords. These limits keep one user from
// taking all tokens or the memory of all nodes, and all users together from crowding out quotas and SCRAM credentials.
inline constexpr size_t kMaxDelegationTokens = 10'000;
inline constexpr size_t kMaxTokensPerRequester = kMaxDelegationTokens / 2;
inline constexpr size_t kMaxTokenRenewers = 64;
inline constexpr size_t kMaxTokenPrincipalsBytes = 4'096;  // The size of the owner and the renewers together.

// Converts the form "User:alice" of the records to a principal.
kafka::Principal ParseTokenPrincipal(std::string_view text);

// Returns a response with only the owner and the requester. The owner is `requester` unless the request
// names another one.
kafka::CreateDelegationTokenResponse TokenPrincipals(const kafka::CreateDelegationTokenRequest& request,
                                                     const kafka::Principal& requester);

// The renewers must have the type User. Returns POLICY_VIOLATION if the token would exceed a limit above.
Decision<kafka::CreateDelegationTokenResponse> CreateDelegationToken(
    const DecisionContext& context, const kafka::CreateDelegationTokenRequest& request,
    const kafka::Principal& requester);

// Returns the id of the token whose HMAC is `hmac`, or an empty string. The function computes an HMAC for
// each token, so it must run neither on an event loop nor in the metadata lane.
std::string FindTokenByHmac(const MetadataImage& image, std::string_view secret_key, std::string_view hmac);

// The content of a RenewDelegationToken or ExpireDelegationToken request.
struct TokenChange {
  enum class Kind { kRenew, kExpire };

  Kind kind = Kind::kRenew;
  std::string token_id;  // The result of FindTokenByHmac().
  // The time from now until the token expires. If it is not positive, kRenew uses the default. If it is
  // negative, kExpire removes the token.
  int64_t period_ms = 0;
  kafka::Principal requester;
};

struct TokenChangeResult {
  ErrorCode error = ErrorCode::kNone;
  int64_t expiry_timestamp_ms = 0;
};

// Only the owner and the renewers may change a token.
Decision<TokenChangeResult> ChangeDelegationToken(const DecisionContext& context, const TokenChange& change);

// Removes the tokens that have expired.
Changes RemoveExpiredTokens(const DecisionContext& context);

}  // namespace dohle::controller
