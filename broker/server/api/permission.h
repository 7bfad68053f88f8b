// The permission that a row of the ApiTable requires. Every row must state one, in one of these forms:
//
//   Anyone()                                       No permission is needed.
//   CheckedByHandler()                             The table checks nothing. The handler must (see access.h).
//   OnCluster(AclOperation::kAlter)                The request needs an operation on the cluster.
//   OnGroup(AclOperation::kRead)                   The request needs an operation on its `group_id`.
//   {OnCluster(AclOperation::kAlter), &RefuseFoo}  A function builds the response to a refused request.
//   {&CheckFoo, &RefuseFoo}                        A function also decides.
//
// The handler is not called for a refused request. Unless the row names a function, the response has only a
// top-level error. A handler may check further resources, whatever its row requires.
#pragma once

#include <type_traits>

#include "broker/server/api/access.h"
#include "lib/kafka/text.h"

namespace dohle::server {

struct Anyone {};
struct CheckedByHandler {};
struct OnCluster {
  explicit OnCluster(AclOperation needed) : operation(needed) {}
  AclOperation operation;
};
struct OnGroup {
  explicit OnGroup(AclOperation needed) : operation(needed) {}
  AclOperation operation;
};

// Stores an error that Authorize() has returned in `result`, which is a response or an entry in one.
template <typename Result>
void SetRefusal(kafka::ErrorCode refusal, Result* result) {
  result->error_code = static_cast<int16_t>(refusal);
  if constexpr (requires { result->error_message; })
    result->error_message = kafka::Text(RefusalMessage(refusal));
}

// Builds a response that has only a top-level error.
template <typename Request, typename Response>
Response RefuseAtTopLevel(RequestContext&, const Request&, kafka::ErrorCode refusal) {
  Response response;
  SetRefusal(refusal, &response);
  return response;
}

// This class is immutable. Its constructors are implicit, so that rows can use the forms above.
template <typename Request, typename Response>
class Permission {
 public:
  // Returns kNone if the request may be served, and otherwise the error for the client.
  using CheckFunction = kafka::ErrorCode (*)(const RequestContext& context, const Request& request);
  using RefuseFunction = Response (*)(RequestContext& context, const Request& request,
                                      kafka::ErrorCode refusal);

  Permission(Anyone) {}            // NOLINT: see above
  Permission(CheckedByHandler) {}  // NOLINT: see above
  Permission(OnCluster needed, RefuseFunction refuse = &RefuseAtTopLevel<Request, Response>)  // NOLINT
      : resource_of_([](const Request&) { return AclResource::Cluster(); }),
        operation_(needed.operation),
        refuse_(refuse) {}
  Permission(OnGroup needed, RefuseFunction refuse = &RefuseAtTopLevel<Request, Response>)  // NOLINT
      : resource_of_([](const Request& request) { return AclResource::Group(request.group_id); }),
        operation_(needed.operation),
        refuse_(refuse) {}
  Permission(CheckFunction check, RefuseFunction refuse = &RefuseAtTopLevel<Request, Response>)  // NOLINT
      : check_(check), refuse_(refuse) {}

  // Returns kNone if the handler may run, and otherwise the error to pass to Refuse().
  kafka::ErrorCode Check(const RequestContext& context, const Request& request) const {
    if (context.authorizer == nullptr || refuse_ == nullptr) return kafka::ErrorCode::kNone;
    if (check_ != nullptr) return check_(context, request);
    return Authorize(context, operation_, resource_of_(request));
  }
  Response Refuse(RequestContext& context, const Request& request, kafka::ErrorCode refusal) const {
    return refuse_(context, request, refusal);
  }

 private:
  AclResource (*resource_of_)(const Request&) = nullptr;
  AclOperation operation_ = AclOperation::kAll;
  CheckFunction check_ = nullptr;
  RefuseFunction refuse_ = nullptr;  // Null if the row has no check.
};

// The type of a parameter from which Request and Response are not deduced, so that its argument is converted.
template <typename Request, typename Response>
using PermissionFor = std::type_identity_t<Permission<Request, Response>>;

}  // namespace dohle::server
