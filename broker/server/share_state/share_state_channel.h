// ShareStateChannel sends calls to the share coordinators of other brokers, which may run Dohle or Apache Kafka. It
// uses the APIs 83 to 87 (KIP-932). The calls that have to wait for a connection are sent together.
#pragma once

#include <deque>
#include <memory>

#include "broker/coordinator/share_state/share_state_call.h"
#include "broker/metadata/image.h"
#include "lib/env/env.h"
#include "lib/env/one_shot.h"
#include "lib/kafka/client/batch_queue.h"

namespace dohle::server {

// A call that waits for its request.
struct QueuedShareCall {
  coordinator::ShareStateCall call;
  std::shared_ptr<env::OneShot<share::PersisterResult>> done;
  void Fail() const { done->Set({kafka::ErrorCode::kCoordinatorNotAvailable}); }
};

class ShareStateChannel {
 public:
  // The transport of `env` must reach the inter-broker listener of the other brokers. `env` must outlive this object.
  ShareStateChannel(NodeId node_id, env::Env& env);

  // Sends `call` once. Reports COORDINATOR_NOT_AVAILABLE if it was not sent, and NETWORK_EXCEPTION if no response has
  // arrived within `timeout`, in which case the request may still arrive. It may be called on any executor.
  env::Task<share::PersisterResult> Send(NodeId broker, env::Endpoint endpoint,
                                         coordinator::ShareStateCall call, absl::Duration timeout);

  // The following methods must run on the environment's first executor.
  //
  // Fails the calls to fenced brokers, so that their callers look for the new coordinators.
  void DisconnectFencedBrokers(const metadata::MetadataImage& image);
  // Fails all current and later calls.
  env::Task<void> Stop() { return queue_.Stop(); }

 private:
  kafka::client::BatchQueue<QueuedShareCall> queue_;
};

}  // namespace dohle::server
