// Dispatches the private requests that this node receives (see lib/kafka/private_request.h). The components register
// their handlers at startup. Afterwards, the methods may be called on any executor.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "broker/server/network/request_context.h"
#include "lib/env/env.h"
#include "lib/env/task.h"
#include "lib/kafka/private_request.h"

namespace dohle::server {

// A private request that its sender is allowed to make.
struct PrivateCall {
  kafka::PrivateApi api = {};
  std::string body;
  bool may_alter = false;  // True if the sender is a client that has ALTER on the cluster.
};

// Checks the route and the permission of the request in `field`. Returns kUnimplemented if `route` has no such
// request, and kPermissionDenied if the sender lacks the permission. It must run on the executor of the handler.
StatusOr<PrivateCall> AdmitPrivateCall(const RequestContext& context, kafka::PrivateRoute route,
                                       std::string_view field);

// Adapts a handler that reports its errors inside the body of its response.
env::Task<StatusOr<std::string>> AsPrivateResult(env::Task<std::string> body);

class PrivateServices {
 public:
  // Returns the body of the response, which must not be empty. The task runs on the first executor.
  using Handler = std::function<env::Task<StatusOr<std::string>>(PrivateCall)>;

  // `env` must outlive this object.
  explicit PrivateServices(env::Env& env) : env_(env) {}

  // It must be called before the node serves requests.
  void Register(kafka::PrivateApi api, Handler handler) { handlers_[api] = std::move(handler); }
  // Returns the result of the handler, the error in `call`, or kUnimplemented if this node has no handler.
  env::Task<StatusOr<std::string>> Serve(StatusOr<PrivateCall> call) const;

 private:
  env::Env& env_;
  std::map<kafka::PrivateApi, Handler> handlers_;
};

}  // namespace dohle::server
