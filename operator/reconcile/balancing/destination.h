// Chooses the destination broker for a replica that a hard goal must place.
#pragma once

#include <optional>

#include "operator/reconcile/balancing/load_bands.h"
#include "operator/reconcile/balancing/placement.h"

namespace dohle::reconcile {

// Returns the number of racks over which a partition with `replicas` replicas should be spread.
int WantedRacks(const Placement& placement, size_t replicas);

// The limit for the usage of a destination disk. kBelowLimit stops at kDiskLimit. kAllowNearlyFull prefers
// disks below that limit, but may fill a disk until only MinFreeBytes() bytes remain.
enum class DiskPolicy : uint8_t { kBelowLimit, kAllowNearlyFull };

// Returns the best broker for the replica at position `position` of partition `p`, or nullopt if no broker
// qualifies. A position one past the end asks for an additional replica.
//
// The broker must be usable, running and not cordoned. It must have enough disk space and leave the partition
// in at least `min_racks` racks. Among such brokers, the criteria in order of priority are rack diversity,
// staying below kDiskLimit, already holding the data, leading the fewest partitions of the topic (only for a
// partition with one replica), and the effect on the load. A broker that is already in the assignment is
// never returned.
std::optional<BrokerIndex> FindBroker(const Placement& placement, const LoadBands& bands, uint32_t p,
                                      size_t position, int min_racks,
                                      DiskPolicy disk = DiskPolicy::kBelowLimit);

}  // namespace dohle::reconcile
