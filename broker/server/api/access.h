// Checks what the client of a request may do with one resource (KIP-11). Checks that concern a whole request
// belong into its row of the ApiTable instead (see permission.h).
//
//   const ErrorCode refusal = Authorize(context, AclOperation::kDelete, AclResource::Topic(name));
//   if (refusal != ErrorCode::kNone) result.error_code = Code(refusal);
//
// A handler must authorize a name before it looks the name up, so that the response does not reveal whether
// the resource exists. Without an authorizer, everything is allowed. The functions never block, and they must
// be called on the executor of the handler.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/authorizer/authorizer.h"
#include "broker/server/network/request_context.h"
#include "lib/kafka/acl.h"
#include "lib/kafka/error_code.h"

namespace dohle::server {

using authorizer::Audit;
using kafka::AclOperation;
using kafka::AclResource;

// Implements Authorize() for a node that has an authorizer.
kafka::ErrorCode AuthorizeWithAcls(const RequestContext& context, AclOperation operation,
                                   AclResource resource, Audit audit);

// Returns kNone if the operation is allowed, and otherwise the error for the type of the resource, such as
// TOPIC_AUTHORIZATION_FAILED. The error is UNKNOWN_SERVER_ERROR while the ACLs are not loaded, which can only
// happen on a controller listener.
inline kafka::ErrorCode Authorize(const RequestContext& context, AclOperation operation, AclResource resource,
                                  Audit audit = Audit::kAlways) {
  if (context.authorizer == nullptr) return kafka::ErrorCode::kNone;
  return AuthorizeWithAcls(context, operation, resource, audit);
}

// Like Authorize(), for callers that do not need the error code.
inline bool IsAllowed(const RequestContext& context, AclOperation operation, AclResource resource,
                      Audit audit = Audit::kAlways) {
  return Authorize(context, operation, resource, audit) == kafka::ErrorCode::kNone;
}

// Returns whether a permission on the cluster makes the checks of the individual resources unnecessary. A
// denial is not logged.
inline bool IsAllowedOnCluster(const RequestContext& context, AclOperation operation) {
  return IsAllowed(context, operation, AclResource::Cluster(), Audit::kIfAllowed);
}

// Returns whether the client may write to at least one topic (KIP-679).
bool MayWriteSomeTopic(const RequestContext& context);

// Returns the value of an authorized-operations field for a topic, a group or the cluster (KIP-430). It is 0
// for the cluster unless the client may describe the cluster.
int32_t AuthorizedOperations(const RequestContext& context, AclResource resource);

// Returns a number that changes whenever the result of a check may have changed. It is 0 without an authorizer.
inline uint64_t AclGeneration(const RequestContext& context) {
  return context.authorizer == nullptr ? 0 : context.authorizer->generation();
}

// Returns Apache Kafka's standard message for an error that Authorize() has returned. The text is static.
std::string_view RefusalMessage(kafka::ErrorCode refusal);

}  // namespace dohle::server
