// The desired state of one node of a Cluster. Brokers and dedicated controllers are nodes of the same type
// that differ in their role.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>

#include "operator/resources/names.h"

namespace dohle::resources {

// The progress of a node's removal. It is stored on the node's claims (kRemovalAnnotation), because they
// outlive its Pod. A broker whose volumes are being replaced also passes through kDraining and kStopping, but
// it may keep some replicas and stays registered.
enum class Removal {
  kNone,
  // The broker accepts no new replicas, and its replicas are being moved away.
  kDraining,
  // The broker holds no replicas. Its Pod is being deleted, and it is being unregistered.
  kStopping,
  // The broker has been removed, but its claims are retained. A later broker with the same id reuses them.
  kDone,
};

// States whether a broker's volumes may hold the last copy of records, or the evidence of a loss that the broker has yet
// to report. A stopped broker cannot report that, so its claims record its last report (kLastCopyAnnotation).
enum class LastCopy {
  kNeverReported,  // The claims have no such annotation.
  kPossible,
  kNone,  // The broker has withdrawn its report.
};

// The main role of a node, which follows from its ID.
enum class Role {
  // The node serves clients. It may also have the controller role (see Quorum::IsController).
  kBroker,
  // The node is a dedicated controller (spec.controllers), which only keeps the metadata.
  kController,
};

inline Role RoleOf(int32_t id) { return IsDedicated(id) ? Role::kController : Role::kBroker; }

// Returns the elements of `nodes` that have `role`. `nodes` must be sorted by ID and must outlive the result.
template <typename Nodes>
auto WithRole(Nodes& nodes, Role role) {
  const auto first_controller = std::partition_point(
      nodes.begin(), nodes.end(), [](const auto& node) { return node.role() == Role::kBroker; });
  return role == Role::kBroker ? std::span(nodes.begin(), first_controller)
                               : std::span(first_controller, nodes.end());
}

struct Member {
  int32_t id = 0;
  bool runs = true;            // True if the node should have a Pod.
  bool initial_voter = false;  // True if the node formats its storage as an initial voter (see quorum.h).
  Removal removal = Removal::kNone;
  // True if any of the node's claims already has kRemovalAnnotation. BuildObjects() then sets the annotation
  // even if `removal` is kNone, so that cancelling a removal overwrites the recorded stage with "none".
  // The claims of a node whose removal never started do not get the annotation.
  bool marked = false;
  LastCopy last_copy = LastCopy::kNeverReported;
  // The node's value of the label spec.rack.topologyKey, or "" if it is unknown. The claims record it.
  std::string zone = {};

  Role role() const { return RoleOf(id); }
  bool may_have_last_copy() const { return last_copy == LastCopy::kPossible; }
  friend bool operator==(const Member&, const Member&) = default;
};

}  // namespace dohle::resources
