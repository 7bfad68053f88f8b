#include "operator/reconcile/controllers/topic/topic_owners.h"

#include <algorithm>
#include <tuple>

#include "lib/base/check.h"
#include "operator/api/kinds.h"

namespace dohle::reconcile {
namespace {

// Returns a sort key that decides between Topics with equally strong evidence of ownership, which can happen
// after a restore from a backup. The Topic that created the Kafka topic comes first, then the older Topic,
// and then the one in the Cluster's own namespace.
auto SeniorityOf(const TopicResource& topic) {
  return std::tuple(topic.status.origin != api::TopicOrigin::kCreated, topic.meta.creation_time_ms,
                    !topic.spec.cluster.has_value(), std::tie(topic.meta.name));
}

}  // namespace

void TopicOwners::Update(const TopicRef& before, const TopicRef& after) {
  if (before != nullptr && (after == nullptr || after->KafkaName() != before->KafkaName())) {
    if (const auto topics = by_topic_name_.find(before->KafkaName()); topics != by_topic_name_.end()) {
      topics->second.erase(before->meta.name);
      if (topics->second.empty()) by_topic_name_.erase(topics);
    }
  }
  if (after == nullptr) return;
  Entry& entry = by_topic_name_[after->KafkaName()][after->meta.name];
  if (entry.resource != nullptr && entry.resource->meta.uid != after->meta.uid) entry = {};
  entry.resource = after;
}

std::optional<TopicOwnership> TopicOwners::Claim(const TopicResource& resource, const std::string& cluster_id,
                                                 const std::string& topic_id) {
  Entry* const claimant = Find(resource);
  if (claimant == nullptr) return std::nullopt;
  if (claimant->cluster_id != cluster_id) claimant->reserved = false;
  claimant->cluster_id = cluster_id;
  const TopicResource* owner = claimant->resource.get();
  Evidence strongest = EvidenceOf(*claimant, resource, cluster_id, topic_id);
  const bool adopts = !topic_id.empty() && strongest > Evidence::kReservation;
  if (adopts && has_ignored_rivals_ && has_ignored_rivals_(resource, cluster_id)) return std::nullopt;
  std::optional<k8s::ObjectName> successor;
  for (const auto& [name, entry] : by_topic_name_[resource.KafkaName()]) {
    const TopicResource& other = *entry.resource;
    // A deleted Topic keeps its claim for as long as it may still delete the topic.
    if (&entry == claimant || (other.meta.deleting() && !other.meta.HasFinalizer(api::kTopicFinalizer)))
      continue;
    const Evidence evidence = EvidenceOf(entry, resource, cluster_id, topic_id);
    const bool same_cluster = evidence != Evidence::kNone || HaveSameAddress(other, resource) ||
                              entry.cluster_id == cluster_id || other.status.cluster_id == cluster_id;
    // A Topic that another tenant creates after the owner was deleted does not become the successor, because
    // that would let the tenant stop the deletion.
    const bool too_late = resource.meta.deleting() &&
                          other.meta.creation_time_ms > *resource.meta.deletion_time_ms &&
                          !MayCancel(other, resource);
    if (same_cluster && !other.meta.deleting() && !too_late && !successor) successor = name;
    if (evidence == Evidence::kNone) continue;
    if (evidence < strongest || (evidence == strongest && SeniorityOf(other) < SeniorityOf(*owner))) {
      owner = &other;
      strongest = evidence;
    }
  }
  claimant->reserved = owner == claimant->resource.get();
  DOHLE_CHECK(claimant->reserved == (owner->meta.name == resource.meta.name));
  DOHLE_CHECK(successor != resource.meta.name);
  if (!claimant->reserved) return TopicOwnership{.other_owner = owner->meta.name, .successor = std::nullopt};
  return TopicOwnership{.other_owner = std::nullopt, .successor = std::move(successor)};
}

void TopicOwners::Release(const TopicResource& resource) {
  if (Entry* const entry = Find(resource)) entry->reserved = false;
}

bool TopicOwners::HasNewOwner(const TopicResource& deleted) const {
  const auto topics = by_topic_name_.find(deleted.KafkaName());
  return topics != by_topic_name_.end() && std::ranges::any_of(topics->second, [&](const auto& entry) {
           const TopicResource& other = *entry.second.resource;
           return other.meta.uid != deleted.meta.uid && !other.meta.deleting() &&
                  other.status.topic_id == deleted.status.topic_id;
         });
}

bool TopicOwners::MayHaveNewOwner(const PendingDeletion& deletion) const {
  const auto topics = by_topic_name_.find(deletion.topic.KafkaName());
  return topics != by_topic_name_.end() && std::ranges::any_of(topics->second, [&](const auto& entry) {
           return MayHaveReturned(*entry.second.resource, deletion);
         });
}

TopicOwners::Evidence TopicOwners::EvidenceOf(const Entry& entry, const TopicResource& claimant,
                                              const std::string& cluster_id, const std::string& topic_id) {
  const api::TopicStatus& status = entry.resource->status;
  const bool manages_a_topic = !status.topic_id.empty();
  if (manages_a_topic && status.topic_id == topic_id) return Evidence::kTopicId;
  if (manages_a_topic && status.cluster_id == cluster_id) return Evidence::kClusterId;
  if (entry.reserved && entry.cluster_id == cluster_id) return Evidence::kReservation;
  if (!topic_id.empty() && entry.resource->annotated_id == topic_id && status.cluster_id.empty())
    return Evidence::kAnnotation;
  if (manages_a_topic && HaveSameAddress(*entry.resource, claimant)) return Evidence::kAddress;
  return Evidence::kNone;
}

TopicOwners::Entry* TopicOwners::Find(const TopicResource& resource) {
  const auto topics = by_topic_name_.find(resource.KafkaName());
  if (topics == by_topic_name_.end()) return nullptr;
  const auto entry = topics->second.find(resource.meta.name);
  const bool found = entry != topics->second.end() && entry->second.resource->meta.uid == resource.meta.uid;
  return found ? &entry->second : nullptr;
}

}  // namespace dohle::reconcile
