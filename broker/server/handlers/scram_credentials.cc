#include "broker/server/handlers/scram_credentials.h"

#include <fmt/format.h>

#include <map>
#include <string_view>

#include "broker/server/abbreviate.h"
#include "broker/server/error_mapping.h"
#include "broker/server/request_context.h"
#include "broker/server/services.h"
#include "broker/server/stored_records.h"
#include "lib/env/yield.h"
#include "lib/kafka/messages/alter_user_scram_credentials_request.h"
#include "lib/kafka/messages/alter_user_scram_credentials_response.h"
#include "lib/kafka/messages/describe_user_scram_credentials_request.h"
#include "lib/kafka/messages/describe_user_scram_credentials_response.h"
#include "lib/kafka/messages/user_scram_credential_record.h"

namespace dohle::server {
namespace {

constexpr size_t kScramUsersPerTurn = 1000;
constexpr int8_t kScramSha256 = 1;
constexpr int8_t kScramSha512 = 2;
constexpr int32_t kMinScramIterations = 4096;
constexpr int32_t kMaxScramIterations = 16384;

// Maps each user and mechanism to the number of iterations. The names belong to a metadata image.
using StoredCredentials = std::map<std::string_view, std::map<int8_t, int32_t>>;

// Keeps the current image alive until the response has been encoded, because the result borrows from it.
StoredCredentials ReadStoredCredentials(RequestContext& context) {
  const metadata::ImagePtr image = context.services.metadata.Current();
  context.Keep(image);
  StoredCredentials credentials;
  for (const auto& record : StoredRecords<kafka::UserScramCredentialRecord>(*image)) {
    credentials[record.name.view()][record.mechanism] = record.iterations;
  }
  return credentials;
}

struct ScramError {
  kafka::ErrorCode code = kafka::ErrorCode::kNone;
  std::string_view message;  // Always refers to a string literal.
};

ScramError CheckUserAndMechanism(std::string_view user, int8_t mechanism) {
  if (user.empty()) return {kafka::ErrorCode::kUnacceptableCredential, "Username must not be empty"};
  if (mechanism == kScramSha256 || mechanism == kScramSha512) return {};
  return {kafka::ErrorCode::kUnsupportedSaslMechanism, "Unknown SCRAM mechanism"};
}

ScramError CheckScramDeletion(
    const kafka::AlterUserScramCredentialsRequest::ScramCredentialDeletion& deletion,
    const StoredCredentials& stored) {
  const ScramError error = CheckUserAndMechanism(deletion.name.view(), deletion.mechanism);
  if (error.code != kafka::ErrorCode::kNone) return error;
  const auto user = stored.find(deletion.name.view());
  if (user != stored.end() && user->second.contains(deletion.mechanism)) return {};
  return {kafka::ErrorCode::kResourceNotFound, "Attempt to delete a user credential that does not exist"};
}

ScramError CheckScramUpsertion(
    const kafka::AlterUserScramCredentialsRequest::ScramCredentialUpsertion& upsertion) {
  const ScramError error = CheckUserAndMechanism(upsertion.name.view(), upsertion.mechanism);
  if (error.code != kafka::ErrorCode::kNone) return error;
  if (upsertion.iterations < kMinScramIterations)
    return {kafka::ErrorCode::kUnacceptableCredential, "Too few iterations"};
  if (upsertion.iterations > kMaxScramIterations)
    return {kafka::ErrorCode::kUnacceptableCredential, "Too many iterations"};
  return {};
}

// Records the outcome of one change. The first error of a user counts, and a second change is an error.
void AddScramOutcome(std::string_view user, ScramError error,
                     std::map<std::string_view, ScramError>* outcomes) {
  const auto [outcome, first] = outcomes->emplace(user, error);
  if (first || outcome->second.code != kafka::ErrorCode::kNone) return;
  outcome->second = {kafka::ErrorCode::kDuplicateResource,
                     "A user credential cannot be altered twice in the same request"};
}

}  // namespace

env::Task<kafka::DescribeUserScramCredentialsResponse> DescribeUserScramCredentialsHandler::Handle(
    RequestContext& context, const Request& request) {
  const StoredCredentials stored = ReadStoredCredentials(context);
  env::Pace pace(kScramUsersPerTurn);
  std::map<std::string_view, size_t> mentions;
  if (!request.users || request.users->empty()) {
    for (const auto& user : stored) mentions[user.first] = 1;
  } else {
    for (const auto& user : *request.users) {
      ++mentions[user.name.view()];
      if (pace.IsPauseDue()) co_await env::Yield();
    }
  }
  Response response;
  for (const auto& mention : mentions) {
    const std::string_view user = mention.first;
    auto& result = response.results.emplace_back();
    result.user = user;
    const auto found = stored.find(user);
    if (mention.second > 1) {
      result.error_code = Code(kafka::ErrorCode::kDuplicateResource);
      result.error_message =
          fmt::format("Cannot describe SCRAM credentials for the same user twice in a single request: {}",
                      Abbreviate(user));
    } else if (found == stored.end()) {
      result.error_code = Code(kafka::ErrorCode::kResourceNotFound);
      result.error_message =
          fmt::format("Attempt to describe a user credential that does not exist: {}", Abbreviate(user));
    } else {
      for (const auto& [mechanism, iterations] : found->second)
        result.credential_infos.push_back({mechanism, iterations});
    }
    if (pace.IsPauseDue()) co_await env::Yield();
  }
  co_return response;
}

env::Task<kafka::AlterUserScramCredentialsResponse> AlterUserScramCredentialsHandler::Handle(
    RequestContext& context, const Request& request) {
  const StoredCredentials stored = ReadStoredCredentials(context);
  env::Pace pace(kScramUsersPerTurn);
  std::map<std::string_view, ScramError> outcomes;
  for (const auto& deletion : request.deletions) {
    AddScramOutcome(deletion.name.view(), CheckScramDeletion(deletion, stored), &outcomes);
    if (pace.IsPauseDue()) co_await env::Yield();
  }
  for (const auto& upsertion : request.upsertions) {
    AddScramOutcome(upsertion.name.view(), CheckScramUpsertion(upsertion), &outcomes);
    if (pace.IsPauseDue()) co_await env::Yield();
  }
  constexpr ScramError kUnsupported{
      kafka::ErrorCode::kUnsupportedSaslMechanism,
      "Dohle does not support SCRAM authentication, so credentials cannot be changed."};
  Response response;
  for (const auto& [user, outcome] : outcomes) {
    const ScramError error = outcome.code == kafka::ErrorCode::kNone ? kUnsupported : outcome;
    response.results.push_back({user, Code(error.code), kafka::Text(error.message)});
  }
  co_return response;
}

}  // namespace dohle::server
