// Triggers an immediate heartbeat when the controller is waiting for the state of this broker
// (KIP-631). This happens in three cases:
//
//  - Another broker is in controlled shutdown. It may only stop when all other brokers have applied the
//    leader changes. With periodic heartbeats alone, each shutdown would take up to
//    broker.heartbeat.interval.ms.
//  - This broker has applied its own registration record. The controller can then unfence it.
//  - A partition of this broker has no leader. The controller may have to compare its logs (KIP-966).
//
// The publisher's functions run on the executor of the metadata log.
#pragma once

#include <string_view>

#include "broker/metadata/publisher.h"
#include "lib/base/ids.h"

namespace dohle::server {

class ControllerChannel;

// Returns whether a broker other than `own_id` is in controlled shutdown and has not been fenced yet.
bool IsAnotherBrokerShuttingDown(const metadata::MetadataImage& image, NodeId own_id);

class AwaitedHeartbeats : public metadata::MetadataPublisher {
 public:
  // The heartbeat loop sleeps in ControllerChannel::WaitForChange(), and this class wakes it through
  // `channel`. `channel` must outlive this object.
  AwaitedHeartbeats(NodeId own_id, ControllerChannel& channel) : own_id_(own_id), channel_(channel) {}

  std::string_view name() const override { return "awaited heartbeats"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;
  void OnApplied() override;

 private:
  const NodeId own_id_;
  ControllerChannel& channel_;
  // True if the update that is being published requires an immediate heartbeat.
  bool awaited_ = false;
};

}  // namespace dohle::server
