// Computes the marks (lib/kafka/manager_mark.h) of one Cluster. They must describe what the controllers enforce, so
// a change that makes the operator enforce more also belongs here. The function is pure.
#pragma once

#include <vector>

#include "lib/kafka/attachments.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/topic/topic_resource.h"
#include "operator/reconcile/user/user_resource.h"

namespace dohle::reconcile {

struct MarkInput {
  const ClusterResource* cluster = nullptr;
  std::vector<TopicRef> topics = {};  // The function ignores the Topics of other Kafka clusters.
  std::vector<UserRef> users = {};    // The Users that name the Cluster.
  std::string throttle = {};          // The cluster-wide throttle that the operator has set, or "".
  bool local_mode = false;
};

// Returns all marks that should exist. A resource with an invalid spec keeps its mark from `stored`, because the
// operator enforces the spec again once it is corrected.
kafka::Attachments PlanMarks(const MarkInput& input, const kafka::Attachments& stored);

}  // namespace dohle::reconcile
