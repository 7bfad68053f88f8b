// Allocates producer ids from blocks that this broker requests from the active controller (KIP-730).
//
// This class is thread-safe.
#pragma once

#include <cstdint>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/lane.h"
#include "lib/env/task.h"

namespace dohle::server {

class ControllerChannel;
class OwnBrokerEpoch;

class ProducerIdAllocator {
 public:
  // `broker_epoch` and `controller` must outlive this object. Allocation fails until the broker is
  // registered.
  ProducerIdAllocator(NodeId node_id, const OwnBrokerEpoch& broker_epoch, ControllerChannel& controller)
      : node_id_(node_id), broker_epoch_(broker_epoch), controller_(controller) {}

  // Returns an id that is unique in the cluster. If a new block is needed, the function returns kUnavailable
  // when the controller refuses it, or an error of ControllerChannel::RunForDataPath(). The caller may retry.
  env::Task<StatusOr<ProducerId>> Next();

 private:
  env::Task<Status> FetchBlock();

  const NodeId node_id_;
  const OwnBrokerEpoch& broker_epoch_;
  ControllerChannel& controller_;
  env::Lane lane_;  // The lane guards the unused range of the current block, [next_, end_).
  int64_t next_ = 0;
  int64_t end_ = 0;
};

}  // namespace dohle::server
