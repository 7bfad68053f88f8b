// Decides which Topic resource manages each Kafka topic, across namespaces and cluster addresses.
//
// A Kafka topic is identified by its cluster id and its name. The first Topic that claims it becomes the
// owner and stays the owner until that Topic is deleted. The durable record of ownership is the owner's status
// (clusterId and topicId), so ownership survives operator restarts and does not depend on whether the owner's
// address is reachable. Until that status is stored, a reservation in memory keeps other Topics out.
//
// The class performs no I/O and is not thread-safe. It knows only the Topics that this operator watches.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "lib/base/string_map.h"
#include "operator/reconcile/controllers/topic/pending_deletion.h"
#include "operator/reconcile/controllers/topic/topic_resource.h"

namespace dohle::reconcile {

struct TopicOwnership {
  // The Topic that manages the Kafka topic. Unset if the claiming Topic does.
  std::optional<k8s::ObjectName> other_owner;
  // A Topic that refers to the same Kafka topic and is not being deleted. Set only for the owner.
  // If it is set, deleting the owner leaves the topic in Kafka, even with `deletionPolicy: Delete`.
  std::optional<k8s::ObjectName> successor;
};

class TopicOwners {
 public:
  // Records a change of a Topic. `before` is null for a new Topic, and `after` is null for a removed one. All
  // existing Topics must have been recorded before the first call of Claim().
  void Update(const TopicRef& before, const TopicRef& after);

  // A callback that returns true if an ignored Topic, which was never passed to Update(), may own the Kafka
  // topic of `topic` in the cluster `cluster_id`.
  using RivalCheck = std::function<bool(const TopicResource& topic, const std::string& cluster_id)>;
  void SetIgnoredRivals(RivalCheck exist) { has_ignored_rivals_ = std::move(exist); }

  // Claims the Kafka topic of `resource`, whose address leads to the cluster `cluster_id`. `topic_id` is the
  // id of the existing topic, or empty if there is none. If no other Topic owns the topic, it is reserved for
  // `resource`. Returns nothing if `resource` no longer exists, or if an ignored Topic may own the topic.
  // The caller must not act on it then.
  std::optional<TopicOwnership> Claim(const TopicResource& resource, const std::string& cluster_id,
                                      const std::string& topic_id);

  // Cancels the reservation of a Topic that declines to manage the topic after Claim().
  void Release(const TopicResource& resource);

  // Returns true if the stored status of another Topic shows that it now manages the topic of `deleted`.
  bool HasNewOwner(const TopicResource& deleted) const;
  // Returns true if MayHaveReturned() is true for any Topic.
  bool MayHaveNewOwner(const PendingDeletion& deletion) const;

 private:
  struct Entry {
    TopicRef resource;
    std::string cluster_id;  // The argument of the last Claim(). It can be newer than the status.
    bool reserved = false;
  };
  // The evidence that a Topic owns a Kafka topic, from the strongest to the weakest.
  enum class Evidence {
    kTopicId,      // Its status has the topic's id.
    kClusterId,    // Its status has the cluster's id, but the topic was deleted or replaced since.
    kReservation,  // It has claimed the topic, and its status does not show that yet.
    kAnnotation,   // It was restored without its status, and its annotation has the topic's id.
    kAddress,      // It managed the topic in another cluster that used to have the same address.
    kNone,
  };

  static Evidence EvidenceOf(const Entry& entry, const TopicResource& claimant, const std::string& cluster_id,
                             const std::string& topic_id);
  Entry* Find(const TopicResource& resource);

  StringMap<std::map<k8s::ObjectName, Entry>> by_topic_name_;
  RivalCheck has_ignored_rivals_;
};

}  // namespace dohle::reconcile
