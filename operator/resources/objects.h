// Builds the complete set of a Cluster's objects. The free functions are pure and may be called on any thread.
#pragma once

#include <memory>
#include <vector>

#include "operator/resources/cluster_context.h"
#include "operator/resources/desired_object.h"
#include "operator/resources/member.h"
#include "operator/resources/services.h"

namespace dohle::resources {

// Builds all objects of the Cluster, in the order in which they should be created. Every member gets its
// claims, but only a member that runs gets a Pod. `services` contains the addresses that Kubernetes has
// assigned to the existing Services.
std::vector<DesiredObject> BuildObjects(const ClusterContext& subject,
                                        const ServiceAddressesByName& services);

// Remembers the last result of BuildObjects(), because most passes of a reconciler have the same input, and copying
// the objects is much cheaper than building them. The class is not thread-safe.
class ObjectCache {
 public:
  // Returns the same as BuildObjects().
  std::vector<DesiredObject> Build(const ClusterContext& subject, const ServiceAddressesByName& services);

 private:
  struct Input;

  std::shared_ptr<const Input> input_;
  std::vector<DesiredObject> objects_;  // They were built from `input_` alone.
};

// Builds the nodes' ServiceAccount. It has no permissions, and its token is not mounted.
DesiredObject BuildServiceAccount(const ClusterContext& subject);

// Returns the progress of the removal that is recorded on a claim.
Removal ReadRemoval(const k8s::ObjectMeta& claim);

}  // namespace dohle::resources
