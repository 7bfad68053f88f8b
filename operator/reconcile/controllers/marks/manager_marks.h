// Computes the marks of one Cluster. A mark is an entry in Kafka's metadata that tells clients which resource
// manages a topic, a user or the cluster, and which settings the operator enforces there (see
// lib/kafka/manager_mark.h). If you make a controller enforce another setting, add that setting here too. The
// functions are pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/kafka/attachments.h"
#include "operator/reconcile/controllers/topic/topic_resource.h"
#include "operator/reconcile/controllers/user/user_resource.h"
#include "operator/reconcile/observe/state/cluster_resource.h"

namespace dohle::reconcile {

struct MarkInput {
  const ClusterResource* cluster = nullptr;
  std::vector<TopicRef> topics = {};  // The function ignores the Topics of other Kafka clusters.
  std::vector<UserRef> users = {};    // The Users that name the Cluster.
  std::string throttle = {};          // The cluster-wide throttle that the operator has set, or "".
  bool local_mode = false;
  // Maps the name of a topic to the topic id that the Cluster's own brokers have reported.
  std::map<std::string, std::string> topic_ids = {};
};

// A Topic in another namespace can state in its status that it manages a topic of this Cluster. That status
// is not trusted, because a tenant can point a Topic at a fake broker that reports any ids. Such a Topic gets
// a mark only if `input.topic_ids` confirms its topic id. Returns the names of the topics that lack this
// confirmation.
std::vector<std::string> UnconfirmedTopics(const MarkInput& input);

// Returns all marks that should exist. A resource with an invalid spec keeps its mark from `stored`, because the
// operator enforces the spec again once it is corrected.
kafka::Attachments PlanMarks(const MarkInput& input, const kafka::Attachments& stored);

}  // namespace dohle::reconcile
