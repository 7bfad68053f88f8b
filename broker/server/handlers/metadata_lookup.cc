#include "broker/server/handlers/metadata_lookup.h"

#include "broker/controller/partition_change.h"

namespace dohle::server {

std::vector<int32_t> NodeNumbers(const metadata::Replicas& nodes) {
  std::vector<int32_t> numbers;
  numbers.reserve(nodes.size());
  for (const NodeId node : nodes) numbers.push_back(node.value());
  return numbers;
}

std::vector<int32_t> OfflineReplicas(const metadata::MetadataImage& image,
                                     const metadata::PartitionRegistration& partition,
                                     std::string_view listener) {
  std::vector<int32_t> offline;
  for (const NodeId node : partition.replicas) {
    const metadata::BrokerRegistration* broker = image.cluster.Broker(node);
    const bool usable = broker != nullptr && !broker->fenced && broker->Endpoint(listener) != nullptr &&
                        controller::HasOnlineDirectory(image, node, partition.DirectoryOf(node));
    if (!usable) offline.push_back(node.value());
  }
  return offline;
}

NodeId ControllerForClients(const metadata::MetadataImage& image, std::string_view listener,
                            NodeId active_controller, NodeId this_node) {
  const auto is_suitable = [&](NodeId id) {
    const metadata::BrokerRegistration* broker = image.cluster.Broker(id);
    return broker != nullptr && !broker->fenced && broker->Endpoint(listener) != nullptr;
  };
  if (is_suitable(active_controller)) return active_controller;
  if (is_suitable(this_node)) return this_node;
  for (const auto& [id, registration] : image.cluster.brokers) {
    if (is_suitable(id)) return id;
  }
  return kNoNode;
}

}  // namespace dohle::server
