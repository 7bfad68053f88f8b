// Serves AlterReplicaLogDirs (key 34), which moves replicas between this broker's log directories (KIP-113).
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {
struct AlterReplicaLogDirsRequest;
struct AlterReplicaLogDirsResponse;
}  // namespace dohle::kafka

namespace dohle::server {

class RequestContext;

struct AlterReplicaLogDirsHandler {
  using Request = kafka::AlterReplicaLogDirsRequest;
  using Response = kafka::AlterReplicaLogDirsResponse;
  static constexpr kafka::VersionRange kVersions{1, 2};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

}  // namespace dohle::server
