// Lists the replicas of all partitions for a recovery of the metadata quorum (see lib/recovery/messages.h). A node
// that starts without a quorum publishes no metadata, so the listing begins with the image on the node's own disk.
//
// This class is thread-safe.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/metadata/publisher.h"
#include "lib/recovery/messages.h"

namespace dohle::server {

class ReplicaListing : public metadata::MetadataPublisher {
 public:
  // Uses `image` until the first update is published.
  void Load(const metadata::MetadataImage& image) {
    image_.Set(std::make_shared<const metadata::MetadataImage>(image));
  }
  std::string_view name() const override { return "replica listing"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override {
    image_.Set(update.after);
    co_return;
  }

  // Returns the encoded placements.
  std::string Page() const {
    const metadata::ImagePtr image = image_.Current();
    std::vector<recovery::Placement> placements;
    for (const auto& [id, topic] : image->topics.by_id) {
      for (const auto& [index, partition] : topic.partitions) {
        recovery::Placement& placement = placements.emplace_back();
        placement.topic = topic.name;
        placement.partition = index.value();
        for (const NodeId replica : partition.replicas) {
          placement.replicas.push_back(replica.value());
          if (partition.InIsr(replica) || absl::c_linear_search(partition.elr, replica) ||
              absl::c_linear_search(partition.last_known_elr, replica))
            placement.complete.push_back(replica.value());
        }
      }
    }
    return Encode(placements);
  }

 private:
  metadata::MetadataCache image_;
};

}  // namespace dohle::server
