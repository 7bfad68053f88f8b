#include "cli/security/token_commands.h"

#include "cli/configs/admin_calls.h"
#include "cli/configs/propagation.h"
#include "lib/kafka/messages/create_delegation_token_request.h"
#include "lib/kafka/messages/create_delegation_token_response.h"
#include "lib/kafka/messages/describe_delegation_token_request.h"
#include "lib/kafka/messages/describe_delegation_token_response.h"
#include "lib/kafka/messages/expire_delegation_token_request.h"
#include "lib/kafka/messages/expire_delegation_token_response.h"
#include "lib/kafka/messages/renew_delegation_token_request.h"
#include "lib/kafka/messages/renew_delegation_token_response.h"
#include "lib/sasl/scram_messages.h"

namespace dohle::cli {
namespace {

using kafka::client::Route;

struct Token {
  std::string owner;
  std::vector<std::string> renewers;
  int64_t expiry_ms = 0;
  int64_t max_expiry_ms = 0;
  std::string hmac;
};
using TokensById = std::map<std::string, Token>;

StatusOr<TokensById> FetchTokens(Session& session, const Route& route) {
  const kafka::DescribeDelegationTokenRequest request{.owners = std::nullopt};
  DOHLE_ASSIGN_OR_RETURN(const auto response,
                         session.Call<kafka::DescribeDelegationTokenResponse>(route, request));
  DOHLE_RETURN_IF_ERROR(StatusIn(response.message));
  const auto principal = [](const auto& entry) {
    return fmt::format("{}:{}", entry.principal_type.view(), entry.principal_name.view());
  };
  TokensById tokens;
  for (const auto& token : response.message.tokens) {
    std::vector<std::string> renewers;
    for (const auto& renewer : token.renewers) renewers.push_back(principal(renewer));
    tokens[std::string(token.token_id)] = {principal(token), renewers, token.expiry_timestamp,
                                           token.max_timestamp, std::string(token.hmac)};
  }
  return tokens;
}

StatusOr<TokensById> ReadTokens(Session& session) {
  StatusOr<TokensById> tokens;
  DOHLE_RETURN_IF_ERROR(RetryAction(session, "list the tokens", [&](kafka::client::ClusterClient&) {
    tokens = FetchTokens(session, Route::Any());
    return tokens.status();
  }));
  return tokens;
}

StatusOr<Token> FindToken(Session& session, const std::string& id) {
  DOHLE_ASSIGN_OR_RETURN(const TokensById tokens, ReadTokens(session));
  if (tokens.contains(id)) return tokens.at(id);
  return MakeStatus(StatusCode::kNotFound,
                    "No token that you may see has this id. List them with `{} user token list`.",
                    session.options().program);
}

// Waits until the brokers report this expiry time for a token, or no token if `expiry_ms` is 0.
void AwaitToken(Session& session, const std::string& id, int64_t expiry_ms) {
  AwaitOnBrokers(session, [&](NodeId broker) -> StatusOr<bool> {
    DOHLE_ASSIGN_OR_RETURN(TokensById tokens, FetchTokens(session, Route::Broker(broker)));
    return tokens[id].expiry_ms == expiry_ms;
  });
}

Table TokenTable(const TokensById& tokens) {
  Table table{{"token", "owner", "renewers", "expires", "renewable_until"}};
  for (const auto& [id, token] : tokens)
    table.rows.push_back(
        {id, token.owner, token.renewers, Cell::Time(token.expiry_ms), Cell::Time(token.max_expiry_ms)});
  return table;
}

Status RunTokenList(const Invocation&, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const TokensById tokens, ReadTokens(session));
  return session.Print(TokenTable(tokens));
}

StatusOr<kafka::CreateDelegationTokenRequest> NewTokenRequest(const Invocation& invocation) {
  DOHLE_ASSIGN_OR_RETURN(const absl::Duration lifetime,
                         invocation.Duration("--max-lifetime", absl::ZeroDuration()));
  kafka::CreateDelegationTokenRequest request;
  request.max_lifetime_ms = lifetime > absl::ZeroDuration() ? absl::ToInt64Milliseconds(lifetime) : -1;
  for (const std::string_view flag : {"--owner", "--renewer"}) {
    for (const std::string& principal : invocation.Values(flag)) {
      const size_t colon = principal.find(':');
      if (colon == std::string::npos || colon + 1 == principal.size())
        return InvalidArgumentError("{} needs a principal, such as User:alice.", flag);
      if (flag == "--renewer") {
        request.renewers.push_back({principal.substr(0, colon), principal.substr(colon + 1)});
      } else {
        request.owner_principal_type = principal.substr(0, colon);
        request.owner_principal_name = principal.substr(colon + 1);
      }
    }
  }
  return request;
}

Status RunTokenCreate(const Invocation& invocation, Session& session) {
  const std::string& path = invocation.arguments[0];
  DOHLE_ASSIGN_OR_RETURN(const auto request, NewTokenRequest(invocation));
  // An older version would ignore the owner, and return a token with the permissions of the caller.
  const kafka::VersionRange versions =
      invocation.Has("--owner") ? kafka::VersionRange{3, 3} : request.kVersions;
  env::FileSystem& files = session.env().file_system;
  // The file comes first, so that a wrong path leaves no token behind.
  const auto file = files.Open(path, env::OpenMode::kCreateExclusive);
  DOHLE_RETURN_IF_ERROR(
      WithAction("create a new file for the token", file.ok() ? files.MakeReadOnly(path) : file.status()));
  // The request is not retried, because that could create a second token.
  const auto response = session.Call<kafka::CreateDelegationTokenResponse>(Route::Any(), request, versions);
  if (const Status status = response.ok() ? StatusIn(response->message) : response.status(); !status.ok()) {
    files.Remove(path).IgnoreError();
    return WithAction("create a token", status);
  }
  const std::string id(response->message.token_id);
  const std::string login = fmt::format(
      "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\\n"
      "  username=\"{}\" password=\"{}\" tokenauth=\"true\";\n",
      id, sasl::EncodeBase64(response->message.hmac));
  DOHLE_RETURN_IF_ERROR(WithAction("save the new token " + id, (*file)->WriteAt(0, login)));
  const int64_t expiry_ms = response->message.expiry_timestamp_ms;
  AwaitToken(session, id, expiry_ms);
  return session.Print(Report{{{"token", id}, {"expires", Cell::Time(expiry_ms)}, {"file", path}}});
}

Status RunTokenRenew(const Invocation& invocation, Session& session) {
  const std::string& id = invocation.arguments[0];
  DOHLE_ASSIGN_OR_RETURN(const Token token, FindToken(session, id));
  const kafka::RenewDelegationTokenRequest request{.hmac = token.hmac, .renew_period_ms = -1};
  DOHLE_ASSIGN_OR_RETURN(const auto response, CallChecked<kafka::RenewDelegationTokenResponse>(
                                                  session, "renew the token " + id, Route::Any(), request));
  AwaitToken(session, id, response.message.expiry_timestamp_ms);
  const Cell expiry = Cell::Time(response.message.expiry_timestamp_ms);
  return session.Done(fmt::format("Renewed the token {} until {}.", id, expiry.text),
                      {{{"token", id}, {"expires", expiry}}});
}

Status RunTokenExpire(const Invocation& invocation, Session& session) {
  const std::string& id = invocation.arguments[0];
  DOHLE_ASSIGN_OR_RETURN(const Token token, FindToken(session, id));
  DOHLE_RETURN_IF_ERROR(session.Confirm(TokenTable({{id, token}}), "Expire this token?"));
  const kafka::ExpireDelegationTokenRequest request{.hmac = token.hmac, .expiry_time_period_ms = -1};
  DOHLE_RETURN_IF_ERROR(CallChecked<kafka::ExpireDelegationTokenResponse>(session, "expire the token " + id,
                                                                          Route::Any(), request)
                            .status());
  AwaitToken(session, id, 0);
  return session.Done(fmt::format("Expired the token {}.", id), {{{"token", id}}});
}

}  // namespace

std::vector<CommandSpec> TokenCommands() {
  return {
      {"token list", "", "Lists the delegation tokens without their secrets.", RunTokenList},
      {"token create",
       "FILE",
       "Creates a delegation token, and writes its login to a new file.",
       RunTokenCreate,
       {{"--renewer", "PRINCIPAL", "Lets this principal renew and expire the token too."},
        {"--owner", "PRINCIPAL", "Makes the token act as this principal instead of you."},
        {"--max-lifetime", "DURATION",
         "Allows renewals only for this time. The default is the limit of the brokers."}},
       "The file contains the property sasl.jaas.config for a Java client. Only you can read it."},
      {"token renew", "TOKEN", "Extends the validity of a delegation token.", RunTokenRenew},
      {"token expire", "TOKEN", "Removes a delegation token at once.", RunTokenExpire},
  };
}

}  // namespace dohle::cli
