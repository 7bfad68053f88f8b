#include "broker/server/api/large_requests.h"

#include "broker/server/api/record_workers.h"
#include "broker/server/api/services.h"

namespace dohle::server {

env::Task<void> RunOnWorker(RequestContext& context, absl::FunctionRef<void()> step) {
  return context.services.record_workers.light.Run(context.connection.client_host, step);
}

}  // namespace dohle::server
