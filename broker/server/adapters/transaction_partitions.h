// Notifies the transaction coordinator of leadership changes in __transaction_state.
#pragma once

#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/server/adapters/coordinator_leadership.h"
#include "broker/server/adapters/marker_channel.h"

namespace dohle::server {

// Notifies the coordinator of leadership changes, and the marker channel of fenced brokers. This publisher must
// be added after the one that updates the replicas.
class TransactionPublisher : public metadata::MetadataPublisher {
 public:
  // `incarnation` is the incarnation id with which this process registers. The references must outlive this
  // object.
  TransactionPublisher(NodeId node_id, const Uuid& incarnation,
                       coordinator::TransactionCoordinator& transactions, MarkerChannel& markers);

  std::string_view name() const override { return "transactions"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  CoordinatorLeadership leadership_;
  coordinator::TransactionCoordinator& transactions_;
  MarkerChannel& markers_;
};

}  // namespace dohle::server
