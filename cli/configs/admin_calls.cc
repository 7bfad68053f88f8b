#include "cli/configs/admin_calls.h"

#include "lib/base/error_cause.h"

namespace dohle::cli {
namespace {

std::string_view AdviceForAdminError(const Status& status) {
  using kafka::ErrorCode;
  switch (kafka::client::KafkaError(status).value_or(ErrorCode::kNone)) {
    case ErrorCode::kClusterAuthorizationFailed:
      return ". Log in as a principal that has this permission on the cluster";
    case ErrorCode::kSecurityDisabled:
      return ". Set authorizer.class.name on all nodes, or spec.authorization in the Cluster";
    case ErrorCode::kDelegationTokenAuthDisabled:
      return ". Set delegation.token.secret.key on all nodes";
    case ErrorCode::kDelegationTokenRequestNotAllowed:
      return ". Log in with --command-config, and use a login that is not a token";
    case ErrorCode::kDelegationTokenOwnerMismatch:
      return ". Log in as the token's owner or as one of its renewers";
    case ErrorCode::kLogDirNotFound:
      return ". Use a path that `cluster log-dirs` lists for this broker";
    case ErrorCode::kUnknownMemberId:
    case ErrorCode::kRebalanceInProgress:
    case ErrorCode::kNonEmptyGroup:
    case ErrorCode::kGroupSubscribedToTopic:
      return ". Stop its consumers first";
    default:
      return "";
  }
}

// The client library has no specific codes for these errors, but the exit code must distinguish them.
StatusCode CodeForAdminError(const Status& status) {
  using enum kafka::ErrorCode;
  const auto error = kafka::client::KafkaError(status);
  if (error == kBrokerIdNotRegistered || error == kLogDirNotFound) return StatusCode::kNotFound;
  if (error == kTransactionalIdAuthorizationFailed || error == kDelegationTokenOwnerMismatch)
    return StatusCode::kPermissionDenied;
  return status.code();
}

}  // namespace

Status WithAction(std::string_view action, const Status& status) {
  if (status.ok() || CauseOf(status) == ErrorCause::kNamesAction) return status;
  std::string_view reason = Message(status);
  if (reason.ends_with('.') || reason.ends_with('!')) reason.remove_suffix(1);
  return MakeStatus(CodeForAdminError(status), ErrorCause::kNamesAction, "Cannot {}: {}{}.", action, reason,
                    AdviceForAdminError(status));
}

Status RetryAction(Session& session, std::string_view action,
                   const std::function<Status(kafka::client::ClusterClient&)>& attempt) {
  DOHLE_ASSIGN_OR_RETURN(kafka::client::ClusterClient * client, session.Connect());
  return WithAction(action, session.Retry([&] { return attempt(*client); }));
}

}  // namespace dohle::cli
