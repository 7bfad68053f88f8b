#include "broker/controller/scram_credentials.h"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/controller/api_error.h"
#include "broker/controller/request_limits.h"
#include "broker/metadata/format.h"
#include "broker/metadata/record_identity.h"
#include "lib/kafka/scram.h"

namespace dohle::controller {
namespace {

using ScramDeletion = kafka::AlterUserScramCredentialsRequest::ScramCredentialDeletion;
using ScramUpsertion = kafka::AlterUserScramCredentialsRequest::ScramCredentialUpsertion;

// The record is valid only if there is no error.
struct CredentialChange {
  ApiError error;
  VersionedRecord record;
  bool adds_credential = false;
};

ApiError Unacceptable(std::string message) {
  return ApiError(ErrorCode::kUnacceptableCredential, std::move(message));
}

ApiError CheckUserAndMechanism(const DecisionContext& context, std::string_view user, int8_t mechanism) {
  if (context.metadata_version() < metadata::kFirstMetadataVersionWithScram)
    return ApiError(ErrorCode::kUnsupportedVersion, "The current metadata.version does not support SCRAM");
  if (user.empty()) return Unacceptable("Username must not be empty");
  const auto type = static_cast<kafka::ScramMechanism>(mechanism);
  if (type == kafka::ScramMechanism::kSha256 || type == kafka::ScramMechanism::kSha512) return ApiError();
  return ApiError(ErrorCode::kUnsupportedSaslMechanism, "Unknown SCRAM mechanism");
}

ApiError DecideCredential(const DecisionContext& context, const ScramDeletion& deletion,
                          CredentialChange* change) {
  DOHLE_RETURN_IF_API_ERROR(CheckUserAndMechanism(context, deletion.name, deletion.mechanism));
  if (!context.image.others.Contains(metadata::ScramIdentity(deletion.name, deletion.mechanism)))
    return ApiError(ErrorCode::kResourceNotFound, "Attempt to delete a user credential that does not exist");
  kafka::RemoveUserScramCredentialRecord record;
  record.name = deletion.name;
  record.mechanism = deletion.mechanism;
  change->record = {std::move(record), 0};
  return ApiError();
}

ApiError DecideCredential(const DecisionContext& context, const ScramUpsertion& upsertion,
                          CredentialChange* change) {
  DOHLE_RETURN_IF_API_ERROR(CheckUserAndMechanism(context, upsertion.name, upsertion.mechanism));
  if (upsertion.iterations < kafka::kMinScramIterations) return Unacceptable("Too few iterations");
  if (upsertion.iterations > kafka::kMaxScramIterations) return Unacceptable("Too many iterations");
  if (upsertion.name.size() > kMaxSecurityFieldBytes || upsertion.salt.size() > kMaxSecurityFieldBytes ||
      upsertion.salted_password.size() > kMaxSecurityFieldBytes) {
    return Unacceptable(fmt::format("A user name, a salt or a salted password can have at most {} bytes.",
                                    kMaxSecurityFieldBytes));
  }
  std::optional<kafka::ScramKeys> keys = kafka::DeriveScramKeys(
      static_cast<kafka::ScramMechanism>(upsertion.mechanism), upsertion.salted_password);
  if (!keys)
    return Unacceptable("The keys cannot be derived from the salted password. It must not be empty.");
  kafka::UserScramCredentialRecord record;
  record.name = upsertion.name;
  record.mechanism = upsertion.mechanism;
  record.salt = upsertion.salt;
  record.stored_key = std::move(keys->stored_key);
  record.server_key = std::move(keys->server_key);
  record.iterations = upsertion.iterations;
  change->record = {std::move(record), 0};
  change->adds_credential =
      !context.image.others.Contains(metadata::ScramIdentity(upsertion.name, upsertion.mechanism));
  return ApiError();
}

}  // namespace

Decision<kafka::AlterUserScramCredentialsResponse> AlterUserScramCredentials(
    const DecisionContext& context, const kafka::AlterUserScramCredentialsRequest& request) {
  std::map<std::string_view, CredentialChange> changes;
  // The first error of a user counts, and a second change of the same user is an error.
  const auto add = [&](const auto& requested) {
    const auto [position, first] = changes.try_emplace(requested.name.view());
    CredentialChange& change = position->second;
    if (first) {
      change.error = DecideCredential(context, requested, &change);
    } else if (change.error.ok()) {
      change.error = ApiError(ErrorCode::kDuplicateResource,
                              "A user credential cannot be altered twice in the same request");
    }
  };
  for (const ScramDeletion& deletion : request.deletions) add(deletion);
  for (const ScramUpsertion& upsertion : request.upsertions) add(upsertion);

  Decision<kafka::AlterUserScramCredentialsResponse> decision;
  size_t stored_count = context.image.others.size();
  for (auto& [user, change] : changes) {
    if (change.error.ok() && change.adds_credential && ++stored_count > kMaxSecurityRecords)
      change.error = TooManySecurityRecords();
    if (change.error.ok()) decision.records.push_back(std::move(change.record));
    auto& result = decision.response.results.emplace_back();
    result.user = user;
    SetError(change.error, &result);
  }
  DOHLE_CHECK(decision.response.results.size() == changes.size());
  return decision;
}

}  // namespace dohle::controller
