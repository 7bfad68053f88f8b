// Lists the replicas of all partitions for a recovery of the metadata quorum (see lib/recovery/messages.h). A node
// that starts without a quorum publishes no metadata, so the listing begins with the image on the node's own disk.
//
// The page needs no login, and names partitions that the metrics of this node do not show. It is therefore available
// only while the quorum commits nothing.
//
// This class is thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "broker/metadata/publisher.h"
#include "lib/env/clock.h"
#include "lib/recovery/messages.h"

namespace dohle::server {

class ReplicaListing : public metadata::MetadataPublisher {
 public:
  // A working quorum commits an empty record twice a second by default.
  static constexpr absl::Duration kMinSilence = absl::Seconds(2);

  // `clock` must outlive this object.
  explicit ReplicaListing(const env::Clock& clock) : clock_(clock) {}

  // Uses `image` until the first update is published.
  void Load(const metadata::MetadataImage& image) {
    image_.Set(std::make_shared<const metadata::MetadataImage>(image));
  }
  std::string_view name() const override { return "replica listing"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override {
    image_.Set(update.after);
    co_return;
  }
  void OnApplied() override { available_from_ = clock_.Now() + kMinSilence; }

  // Returns the encoded placements. Returns kUnavailable while the quorum works, and kResourceExhausted if the page
  // would exceed `max_bytes`.
  StatusOr<std::string> Page(size_t max_bytes = recovery::kMaxPlacementsBytes) const {
    if (clock_.Now() < available_from_.load())
      return UnavailableError("The replicas are listed only while the metadata quorum is down.");
    const metadata::ImagePtr image = image_.Current();
    std::string page;
    size_t count = 0;
    for (const auto& [id, topic] : image->topics.by_id) {
      for (const auto& [index, partition] : topic.partitions) {
        recovery::Placement placement;
        placement.topic = topic.name;
        placement.partition = index.value();
        for (const NodeId replica : partition.replicas) {
          placement.replicas.push_back(replica.value());
          if (partition.InIsr(replica) || absl::c_linear_search(partition.elr, replica) ||
              absl::c_linear_search(partition.last_known_elr, replica))
            placement.complete.push_back(replica.value());
        }
        page += Encode(placement);
        ++count;
        if (page.size() > max_bytes)
          return absl::ResourceExhaustedError("The cluster has too many partitions to list.");
      }
    }
    page += recovery::EncodeEndOfPlacements(count);
    return page;
  }

 private:
  const env::Clock& clock_;
  std::atomic<env::MonotonicTime> available_from_{env::MonotonicTime()};
  metadata::MetadataCache image_;
};

}  // namespace dohle::server
