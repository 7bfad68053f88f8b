// The desired state of one broker or dedicated controller of a Cluster.
#pragma once

#include <cstdint>

namespace dohle::resources {

// The progress of a node's removal. It is stored on the node's claims (kRemovalAnnotation), because they
// outlive its Pod.
enum class Removal {
  kNone,
  // The broker accepts no new replicas, and its replicas are being moved away.
  kDraining,
  // The broker holds no replicas. Its Pod is being deleted, and it is being unregistered.
  kStopping,
  // The broker has been removed, but its claims are retained. A later broker with the same id reuses them.
  kDone,
};

struct Member {
  int32_t id = 0;
  bool runs = true;            // True if the node should have a Pod.
  bool initial_voter = false;  // True if the node formats its storage as an initial voter (see quorum.h).
  Removal removal = Removal::kNone;
  // True if the node's claims have kRemovalAnnotation. The annotation remains if a removal is cancelled.
  bool marked = false;

  friend bool operator==(const Member&, const Member&) = default;
};

}  // namespace dohle::resources
