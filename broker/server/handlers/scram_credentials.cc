#include "broker/server/handlers/scram_credentials.h"

#include <fmt/format.h>

#include <map>
#include <string_view>

#include "broker/controller/controller.h"
#include "broker/server/api/controller_call.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/services.h"
#include "broker/server/config/abbreviate.h"
#include "broker/server/handlers/stored_records.h"
#include "broker/server/network/request_context.h"
#include "lib/kafka/messages/alter_user_scram_credentials_request.h"
#include "lib/kafka/messages/alter_user_scram_credentials_response.h"
#include "lib/kafka/messages/describe_user_scram_credentials_request.h"
#include "lib/kafka/messages/describe_user_scram_credentials_response.h"
#include "lib/kafka/messages/user_scram_credential_record.h"

namespace dohle::server {
namespace {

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

}  // namespace

env::Task<kafka::DescribeUserScramCredentialsResponse> DescribeUserScramCredentialsHandler::Handle(
    RequestContext& context, const Request& request) {
  Response response;
  if (request.users && !AdmitEntries(context, request.users->size())) co_return response;
  const auto describe = [&](const metadata::MetadataImage& image) {
    DescribeCredentials(image, request, &response);
  };
  co_await DescribeStoredRecords(context, describe);
  co_return response;
}

env::Task<kafka::AlterUserScramCredentialsResponse> AlterUserScramCredentialsHandler::Handle(
    RequestContext& context, const Request& request) {
  context.AllowNext();
  auto done = co_await context.services.controller.AlterUserScramCredentials(request);
  if (done.ok()) co_return std::move(*done);
  Response failed;
  if (!AdmitEntries(context, request.deletions.size() + request.upsertions.size())) co_return failed;
  const int16_t error_code = Code(ControllerError(done.status()));
  for (const auto& deletion : request.deletions)
    failed.results.push_back({deletion.name, error_code, std::nullopt});
  for (const auto& upsertion : request.upsertions)
    failed.results.push_back({upsertion.name, error_code, std::nullopt});
  if (!failed.results.empty()) failed.results.front().error_message = ControllerMessage(done.status());
  co_return failed;
}

}  // namespace dohle::server
