// Sends the ISR changes of the partitions that this broker leads to the active controller (KIP-497).
//
// At most one AlterPartition request is in flight. Proposals that arrive in the meantime are batched into the
// next request. If a request fails as a whole, the error is treated as transient, and the proposals are
// retried until Stop() is called.
//
// Propose() may be called on any executor. All other state belongs to the environment's first executor.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "broker/replica/isr/isr_updates.h"
#include "lib/env/env.h"
#include "lib/env/one_shot.h"
#include "lib/kafka/messages/declarations.h"

namespace dohle::server {

class ControllerChannel;
class OwnBrokerEpoch;

class AlterPartitionSender : public replica::IsrUpdates {
 public:
  // `epoch`, `controller` and `env` must outlive this object.
  AlterPartitionSender(NodeId node_id, const OwnBrokerEpoch& epoch, ControllerChannel& controller,
                       env::Env& env)
      : node_id_(node_id), epoch_(epoch), controller_(controller), env_(env) {}

  // Queues `proposal` and returns the controller's result for its partition. Returns kCancelled if the sender
  // or the controller channel has been stopped.
  env::Task<StatusOr<replica::IsrUpdateResult>> Propose(replica::IsrProposal proposal) override;
  // Fails all queued and future proposals with kCancelled. Must be called on the first executor, before the
  // controller channel is stopped. The proposals of the request in flight complete when that request ends.
  void Stop();

 private:
  struct PendingProposal {
    replica::IsrProposal proposal;
    std::shared_ptr<env::OneShot<StatusOr<replica::IsrUpdateResult>>> outcome;
  };

  env::Task<void> Add(PendingProposal waiting);
  env::Task<void> SendAll();
  // Removes the proposals for the next request from the queue. A request can contain only one proposal for
  // each partition.
  std::vector<PendingProposal> TakeBatch();
  // Completes each proposal in `batch` with its result from `response`. Proposals that have no result are
  // queued again.
  void CompleteBatch(std::vector<PendingProposal> batch, const kafka::AlterPartitionResponse& response);
  void CancelAll();

  const NodeId node_id_;
  const OwnBrokerEpoch& epoch_;
  ControllerChannel& controller_;
  env::Env& env_;
  std::deque<PendingProposal> waiting_;
  bool sending_ = false;
  bool stopped_ = false;
};

}  // namespace dohle::server
