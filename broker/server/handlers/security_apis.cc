#include "broker/server/handlers/security_apis.h"

#include <fmt/format.h>

#include <map>
#include <set>
#include <string_view>

#include "broker/controller/decision_runner.h"
#include "broker/controller/scram_credentials.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/config/abbreviate.h"
#include "broker/server/handlers/stored_records.h"
#include "lib/kafka/messages/describe_user_scram_credentials_request.h"
#include "lib/kafka/messages/describe_user_scram_credentials_response.h"
#include "lib/kafka/messages/sasl_authenticate_request.h"
#include "lib/kafka/messages/sasl_authenticate_response.h"
#include "lib/kafka/messages/sasl_handshake_request.h"
#include "lib/kafka/messages/sasl_handshake_response.h"
#include "lib/kafka/messages/user_scram_credential_record.h"

namespace dohle::server {
namespace {

// Serves SaslHandshake (key 17, KIP-43) and SaslAuthenticate (key 36, KIP-152). SaslSession serves these
// requests during an authentication. At all other times, they get ILLEGAL_SASL_STATE, as from Apache Kafka.

env::Task<kafka::SaslHandshakeResponse> HandleSaslHandshake(RequestContext&,
                                                            const kafka::SaslHandshakeRequest&) {
  kafka::SaslHandshakeResponse response;
  response.error_code = Code(kafka::ErrorCode::kIllegalSaslState);
  co_return response;
}

env::Task<kafka::SaslAuthenticateResponse> HandleSaslAuthenticate(RequestContext&,
                                                                  const kafka::SaslAuthenticateRequest&) {
  kafka::SaslAuthenticateResponse response;
  response.error_code = Code(kafka::ErrorCode::kIllegalSaslState);
  response.error_message = "SaslAuthenticate request received after successful authentication";
  co_return response;
}

// Serves DescribeUserScramCredentials (key 50) and AlterUserScramCredentials (key 51) of KIP-554.

void DescribeCredentials(const metadata::MetadataImage& image,
                         const kafka::DescribeUserScramCredentialsRequest& request,
                         kafka::DescribeUserScramCredentialsResponse* response) {
  // This maps each user and mechanism to the number of iterations.
  std::map<std::string_view, std::map<int8_t, int32_t>> stored;
  for (const auto& record : StoredRecords<kafka::UserScramCredentialRecord>(image))
    stored[record.name.view()][record.mechanism] = record.iterations;
  std::map<std::string_view, size_t> mentions;
  if (!request.users || request.users->empty()) {
    for (const auto& user : stored) mentions[user.first] = 1;
  } else {
    for (const auto& user : *request.users) ++mentions[user.name.view()];
  }
  for (const auto& mention : mentions) {
    const std::string_view user = mention.first;
    auto& result = response->results.emplace_back();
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
  }
}

env::Task<kafka::DescribeUserScramCredentialsResponse> HandleDescribeUserScramCredentials(
    RequestContext& context, const kafka::DescribeUserScramCredentialsRequest& request,
    const metadata::MetadataCache& metadata, RecordWorkers& workers) {
  kafka::DescribeUserScramCredentialsResponse response;
  if (request.users && !AdmitEntries(context, request.users->size())) co_return response;
  const auto describe = [&](const metadata::MetadataImage& image) {
    DescribeCredentials(image, request, &response);
  };
  co_await DescribeStoredRecords(context, metadata, workers, describe);
  co_return response;
}

env::Task<kafka::AlterUserScramCredentialsResponse> HandleAlterUserScramCredentials(
    RequestContext& context, const kafka::AlterUserScramCredentialsRequest& request,
    controller::Controller& controller) {
  context.AllowNext();
  auto outcome = co_await controller.runner().ServeClient(controller::AlterUserScramCredentials, request);
  if (outcome.ok()) co_return std::move(*outcome);
  kafka::AlterUserScramCredentialsResponse failed;
  if (!AdmitEntries(context, request.deletions.size() + request.upsertions.size())) co_return failed;
  const int16_t error_code = Code(ControllerError(outcome.status()));
  for (const auto& deletion : request.deletions)
    failed.results.push_back({deletion.name, error_code, std::nullopt});
  for (const auto& upsertion : request.upsertions)
    failed.results.push_back({upsertion.name, error_code, std::nullopt});
  if (!failed.results.empty()) failed.results.front().error_message = ControllerMessage(outcome.status());
  co_return failed;
}

// Like Apache Kafka's, this response has one entry without a name for each requested user.
kafka::DescribeUserScramCredentialsResponse RefuseCredentialDescription(
    RequestContext& context, const kafka::DescribeUserScramCredentialsRequest& request,
    kafka::ErrorCode refusal) {
  kafka::DescribeUserScramCredentialsResponse response;
  response.error_code = Code(refusal);
  response.error_message.reset();
  if (request.users && AdmitEntries(context, request.users->size()))
    response.results.assign(request.users->size(), {"", Code(refusal), std::nullopt, {}});
  return response;
}

kafka::AlterUserScramCredentialsResponse RefuseCredentialChanges(
    RequestContext& context, const kafka::AlterUserScramCredentialsRequest& request,
    kafka::ErrorCode refusal) {
  kafka::AlterUserScramCredentialsResponse response;
  if (!AdmitEntries(context, request.deletions.size() + request.upsertions.size())) return response;
  std::set<std::string_view> users;
  for (const auto& deletion : request.deletions) users.insert(deletion.name);
  for (const auto& upsertion : request.upsertions) users.insert(upsertion.name);
  for (const std::string_view user : users) {
    response.results.emplace_back().user = user;
    SetRefusal(refusal, &response.results.back());
  }
  return response;
}

}  // namespace

void AddSecurityApis(ApiTable& table, controller::Controller& controller,
                     const metadata::MetadataCache& metadata, RecordWorkers& workers) {
  table.Add(Route::kLocal, {0, 1}, Anyone(), &HandleSaslHandshake);
  table.Add(Route::kLocal, {0, 2}, Anyone(), &HandleSaslAuthenticate);
  table.Add(Route::kLocal, {0, 0}, {OnCluster(AclOperation::kDescribe), &RefuseCredentialDescription},
            &HandleDescribeUserScramCredentials, metadata, workers);
  table.Add(Route::kActiveController, {0, 0}, {OnCluster(AclOperation::kAlter), &RefuseCredentialChanges},
            &HandleAlterUserScramCredentials, controller);
}

}  // namespace dohle::server
