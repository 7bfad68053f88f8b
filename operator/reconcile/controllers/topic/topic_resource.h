// The cached form of a Topic resource. The operator may hold thousands of them, so it keeps only the fields
// that it uses.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "operator/api/protections.h"
#include "operator/api/topic.h"
#include "operator/k8s/json.h"
#include "operator/k8s/object.h"

namespace dohle::reconcile {

// This annotation of a Topic holds a copy of status.topicId. Backup tools may drop the status, but they
// restore annotations.
inline constexpr std::string_view kTopicIdAnnotation = "dohle.dev/topic-id";

struct TopicResource {
  k8s::ObjectMeta meta;  // Labels, annotations and owner references are omitted.
  // The spec, including the protections that stay in effect although the stored spec omits them
  // (api/protections.h).
  api::TopicSpec spec;
  api::Protections protections;
  api::TopicStatus status;
  std::string errors;  // The validation errors of the spec, with paths and remedies, or "" if it is valid.
  std::string annotated_id;         // The value of kTopicIdAnnotation. The author of the Topic can forge it.
  std::string manifest;             // The result of ManifestOf(), for the backup.
  std::string file;                 // The value of kManifestFileAnnotation.
  int32_t approved_partitions = 0;  // The value of kApprovePartitionsAnnotation, or 0.

  // Returns the name of the topic in Kafka.
  const std::string& KafkaName() const { return spec.topic_name ? *spec.topic_name : meta.name.name; }
};
using TopicRef = std::shared_ptr<const TopicResource>;

// Returns true if both Topics name the same Cluster or the same bootstrap servers.
bool HaveSameAddress(const TopicResource& a, const TopicResource& b);

// Parses a Topic. Returns kInvalidArgument if `stored` is not a Kubernetes object at all. An invalid spec is
// not an error and is reported in `errors` instead.
StatusOr<TopicResource> ReadTopicResource(const k8s::Json& stored);

}  // namespace dohle::reconcile
