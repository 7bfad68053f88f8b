#include "broker/server/node/awaited_heartbeats.h"

#include <algorithm>
#include <utility>

#include "broker/replica/metadata_changes.h"
#include "broker/server/node/controller_channel.h"

namespace dohle::server {

bool IsAnotherBrokerShuttingDown(const metadata::MetadataImage& image, NodeId own_id) {
  return std::any_of(image.cluster.brokers.begin(), image.cluster.brokers.end(), [&](const auto& entry) {
    const auto& [id, registration] = entry;
    return id != own_id && registration.in_controlled_shutdown && !registration.fenced;
  });
}

env::Task<void> AwaitedHeartbeats::Publish(const metadata::MetadataUpdate& update) {
  const metadata::BrokerRegistration* own = update.after->cluster.Broker(own_id_);
  const bool registered = own != nullptr && own->fenced && update.changes.brokers.contains(own_id_);
  const bool leaderless = std::ranges::any_of(
      replica::ChangedPartitions(update, own_id_, update.changes.everything),
      [](const replica::AssignedPartition& each) { return each.registration->leader == kNoNode; });
  awaited_ = registered || leaderless || IsAnotherBrokerShuttingDown(*update.after, own_id_);
  co_return;
}

void AwaitedHeartbeats::OnApplied() {
  // Waking the heartbeat loop in Publish() would be too early, because the heartbeat reports the applied
  // offset, which advances only after all publishers have finished.
  if (std::exchange(awaited_, false)) channel_.Wake();
}

}  // namespace dohle::server
