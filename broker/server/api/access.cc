#include "broker/server/api/access.h"

#include <memory>

#include "lib/env/limited_log.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;

// The object is created by the first check, because the principal is final only after authentication.
authorizer::ClientAuthorizer& ClientOf(const RequestContext& context) {
  ConnectionInfo& connection = context.connection;
  if (connection.authorizer == nullptr) {
    connection.authorizer = std::make_shared<authorizer::ClientAuthorizer>(
        *context.authorizer, connection.principal, connection.client_host);
  }
  return *connection.authorizer;
}

ErrorCode DenialOf(kafka::AclResourceType type) {
  switch (type) {
    case kafka::AclResourceType::kTopic:
      return ErrorCode::kTopicAuthorizationFailed;
    case kafka::AclResourceType::kGroup:
      return ErrorCode::kGroupAuthorizationFailed;
    case kafka::AclResourceType::kTransactionalId:
      return ErrorCode::kTransactionalIdAuthorizationFailed;
    case kafka::AclResourceType::kDelegationToken:
    case kafka::AclResourceType::kUser:
      return ErrorCode::kDelegationTokenAuthorizationFailed;
    default:
      return ErrorCode::kClusterAuthorizationFailed;
  }
}

}  // namespace

ErrorCode AuthorizeWithAcls(const RequestContext& context, AclOperation operation, AclResource resource,
                            Audit audit) {
  const authorizer::Verdict verdict =
      ClientOf(context).Authorize(operation, resource, static_cast<kafka::ApiKey>(context.api_key), audit);
  if (verdict == authorizer::Verdict::kAllowed) return ErrorCode::kNone;
  if (verdict == authorizer::Verdict::kDenied) return DenialOf(resource.type);
  log::LimitedWarning("server",
                      "Refused a request of {}:{} from {}, because the ACLs are not loaded yet. If it is a "
                      "controller of this cluster, add its principal to super.users.",
                      context.connection.principal.type, context.connection.principal.name,
                      context.connection.client_host);
  return ErrorCode::kUnknownServerError;
}

bool MayWriteSomeTopic(const RequestContext& context) {
  return context.authorizer == nullptr ||
         ClientOf(context).MayWriteSomeTopic(static_cast<kafka::ApiKey>(context.api_key));
}

int32_t AuthorizedOperations(const RequestContext& context, AclResource resource) {
  const authorizer::Operations reported = authorizer::ReportedOperations(resource.type);
  if (context.authorizer == nullptr) return reported;
  const bool cluster = resource.type == kafka::AclResourceType::kCluster;
  if (cluster && !IsAllowed(context, AclOperation::kDescribe, resource)) return 0;
  return reported & ClientOf(context).Allowed(resource);
}

std::string_view RefusalMessage(ErrorCode refusal) {
  switch (refusal) {
    case ErrorCode::kTopicAuthorizationFailed:
      return "Topic authorization failed.";
    case ErrorCode::kGroupAuthorizationFailed:
      return "Group authorization failed.";
    case ErrorCode::kClusterAuthorizationFailed:
      return "Cluster authorization failed.";
    case ErrorCode::kTransactionalIdAuthorizationFailed:
      return "Transactional Id authorization failed.";
    case ErrorCode::kDelegationTokenAuthorizationFailed:
      return "Delegation Token authorization failed.";
    default:
      return "The authorizer has not loaded the ACLs yet.";
  }
}

}  // namespace dohle::server
