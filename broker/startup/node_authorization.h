// NodeAuthorization owns a node's authorizer, if authorizer.class.name is set, and the metrics about it.
//
// The class is not thread-safe. It must be used on the first executor.
#pragma once

#include <memory>

#include "broker/authorizer/authorizer.h"
#include "broker/metadata/metadata_log.h"
#include "broker/server/api/api_table.h"
#include "broker/server/config/broker_config.h"
#include "lib/base/metrics.h"
#include "lib/env/env.h"

namespace dohle {

class NodeAuthorization {
 public:
  // `env` and `registry` must outlive this object.
  NodeAuthorization(env::Env& env, const server::LoadedConfig& config, metrics::Registry& registry);

  // Returns the argument for the constructor of ApiTable.
  const server::ApiAuthorization& for_apis() const { return for_apis_; }

  // Makes the authorizer follow the ACLs in `log`. Call it before the log is started, and before other
  // publishers are added, so that a slow publisher cannot delay a revocation.
  void Subscribe(metadata::MetadataLog& log);
  // Opens the node to clients other than super users. The metadata log must have caught up.
  void MarkLoaded();
  // Calls MarkLoaded() as soon as `log` has caught up. The task also ends if the log stops or fails. This object
  // and `log` must outlive it.
  env::Task<void> MarkLoadedWhenCaughtUp(metadata::MetadataLog& log);

 private:
  std::unique_ptr<authorizer::Authorizer> authorizer_;  // Null if none is configured.
  server::ApiAuthorization for_apis_;
  // Holds only the counters. Every node serves them, so that a query works with and without an authorizer.
  authorizer::AuthorizerOptions counting_options_;
  metrics::Gauge acl_count_;
};

}  // namespace dohle
