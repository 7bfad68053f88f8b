// Lets a partition's leader ask the coordinator of a transactional id, wherever that coordinator runs.
#pragma once

#include <string>

#include "broker/metadata/publisher.h"
#include "broker/server/participant/remote_coordinators.h"
#include "lib/env/env.h"

namespace dohle::coordinator {
class TransactionCoordinator;
}

namespace dohle::server {

// The methods may be called on any executor, but not from inside a lane.
class CoordinatorClient {
 public:
  struct Reply {
    PartitionErrors errors;
    int32_t coordinator_epoch = -1;  // The coordinator's epoch according to this broker's metadata.
  };

  virtual ~CoordinatorClient() = default;
  // Adds the partitions to the transaction, or only verifies them. `transaction` must outlive the task. Besides
  // the errors of AddPartitionsToTxn, a partition can get NETWORK_EXCEPTION.
  virtual env::Task<Reply> AddPartitions(const TransactionPartitions& transaction) = 0;
};

// Finds the coordinator in the metadata. It calls this broker's own coordinator directly, and the others over the
// inter-broker listener.
class RoutingCoordinatorClient : public CoordinatorClient {
 public:
  // The transport of `env` must reach `listener` on the other brokers. The references must outlive this object.
  RoutingCoordinatorClient(NodeId node_id, std::string listener, const metadata::MetadataCache& metadata,
                           coordinator::TransactionCoordinator& local, env::Env& env)
      : node_id_(node_id),
        listener_(std::move(listener)),
        metadata_(metadata),
        local_(local),
        remote_(node_id, env.transport, *env.executors.front()) {}

  env::Task<Reply> AddPartitions(const TransactionPartitions& transaction) override;
  // Fails all current and later calls to other brokers. It must run on the environment's first executor.
  env::Task<void> Stop() { return remote_.Stop(); }

 private:
  const NodeId node_id_;
  const std::string listener_;
  const metadata::MetadataCache& metadata_;
  coordinator::TransactionCoordinator& local_;
  RemoteCoordinators remote_;
};

}  // namespace dohle::server
