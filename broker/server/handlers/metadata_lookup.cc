#include "broker/server/handlers/metadata_lookup.h"

#include "broker/controller/partition_change.h"

namespace dohle::server {

bool IsReachable(const metadata::MetadataImage& image, NodeId node, std::string_view listener) {
  const metadata::BrokerRegistration* broker = image.cluster.Broker(node);
  return broker != nullptr && !broker->fenced && broker->Endpoint(listener) != nullptr;
}

std::vector<int32_t> OfflineReplicas(const metadata::MetadataImage& image,
                                     const metadata::PartitionRegistration& partition,
                                     std::string_view listener) {
  std::vector<int32_t> offline;
  for (const NodeId node : partition.replicas) {
    const bool usable = IsReachable(image, node, listener) &&
                        controller::HasOnlineDirectory(image, node, partition.DirectoryOf(node));
    if (!usable) offline.push_back(node.value());
  }
  return offline;
}

NodeId ControllerForClients(const metadata::MetadataImage& image, std::string_view listener,
                            NodeId active_controller, NodeId this_node) {
  if (IsReachable(image, active_controller, listener)) return active_controller;
  if (IsReachable(image, this_node, listener)) return this_node;
  for (const auto& [id, registration] : image.cluster.brokers) {
    if (IsReachable(image, id, listener)) return id;
  }
  return kNoNode;
}

}  // namespace dohle::server
