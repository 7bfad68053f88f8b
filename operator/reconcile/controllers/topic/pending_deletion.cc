#include "operator/reconcile/controllers/topic/pending_deletion.h"

#include <nlohmann/json.hpp>

#include "lib/base/uuid.h"
#include "operator/api/encode.h"
#include "operator/reconcile/controllers/topic/topic_decision.h"
#include "operator/reconcile/controllers/topic/topic_status.h"

namespace dohle::reconcile {

std::string EncodePendingDeletion(const PendingDeletion& deletion) {
  const TopicResource& topic = deletion.topic;
  const k8s::Json spec = api::EncodeSpec(topic.spec);
  const k8s::Json status = api::EncodeStatus(topic.status);
  k8s::Json json = k8s::Json::object();
  json["metadata"] = {{"namespace", deletion.ns()}, {"name", topic.meta.name.name}, {"uid", topic.meta.uid}};
  for (const char* key : {"cluster", "bootstrapServers", "tls", "authentication", "topicName"}) {
    if (spec.contains(key)) json["spec"][key] = spec[key];
  }
  for (const char* key : {"clusterId", "topicId", "origin"}) {
    if (status.contains(key)) json["status"][key] = status[key];
  }
  json["deleteAfter"] = k8s::FormatMicroTime(deletion.delete_after_ms);
  return k8s::WriteJson(json);
}

StatusOr<PendingDeletion> DecodePendingDeletion(std::string_view text) {
  DOHLE_ASSIGN_OR_RETURN(const k8s::Json json, k8s::ParseJson(text));
  PendingDeletion deletion;
  DOHLE_ASSIGN_OR_RETURN(deletion.topic, ReadTopicResource(json));
  DOHLE_ASSIGN_OR_RETURN(deletion.delete_after_ms, k8s::ParseTime(k8s::FindString(json, "deleteAfter")));
  if (!deletion.topic.errors.empty()) return absl::InvalidArgumentError(deletion.topic.errors);
  if (!Uuid::Parse(deletion.topic_id())) return absl::InvalidArgumentError("status.topicId is not an id");
  return deletion;
}

bool MayCancel(const TopicResource& topic, const TopicResource& deleted) {
  return topic.meta.name.ns == deleted.meta.name.ns || topic.spec.cluster.has_value();
}

bool MayHaveReturned(const TopicResource& topic, const PendingDeletion& deletion) {
  const TopicResource& deleted = deletion.topic;
  if (topic.meta.uid == deleted.meta.uid || topic.KafkaName() != deleted.KafkaName()) return false;
  if (!topic.status.topic_id.empty()) return topic.status.topic_id == deletion.topic_id();
  if (!MayCancel(topic, deleted)) return false;
  if (!topic.status.cluster_id.empty()) return topic.status.cluster_id == deleted.status.cluster_id;
  // It is not known yet which Kafka cluster `topic` refers to. If it is in the namespace of the deleted
  // Topic, assume that it is meant to cancel the deletion, even if its address is mistyped.
  if (topic.meta.name.ns == deletion.ns()) return true;
  return !deleted.spec.cluster && ReadyReason(topic.status) != kReasonClusterNotFound;
}

}  // namespace dohle::reconcile
