// A Kafka cluster stores copies of the Kubernetes resources that belong to it in its metadata, so that they
// become part of its backup. These key-value entries are called attachments (lib/kafka/attachments.h). This
// header defines their keys and values. The functions are pure, and they accept any input.
#pragma once

#include <string>
#include <string_view>

#include "operator/k8s/json.h"

namespace dohle::reconcile {

// The value is "NAMESPACE/NAME" of the Cluster.
inline constexpr char kClusterAttachment[] = "cluster";
// These are key prefixes, which are followed by the topic's name in Kafka or by the User's name. The value is
// an AttachedResource.
inline constexpr char kTopicAttachments[] = "topics/";
inline constexpr char kUserAttachments[] = "users/";
// The values under these keys are encrypted Secrets. The key for the Secret of a User is kSecretAttachments,
// followed by the key of that User's attachment.
inline constexpr char kSecretAttachments[] = "secrets/";
inline constexpr char kAuthoritiesAttachment[] = "secrets/authorities";

// Local mode records the file of each resource in this annotation.
inline constexpr std::string_view kManifestFileAnnotation = "dohle.dev/manifest";

struct AttachedResource {
  // The resource's namespace. It is empty if that is the Cluster's own namespace, because a Cluster may be
  // restored into another one.
  std::string ns;
  std::string mark;  // The id of the topic, or the CredentialMark of the User.
  // The result of ManifestOf(). It is empty if the Topic has been deleted while its Kafka topic still exists.
  // The attachment then only records that the topic belongs to `ns`.
  std::string manifest;

  // A field that is missing or malformed stays empty.
  static AttachedResource Parse(std::string_view text);
  std::string Text() const;
};

// Returns the JSON of those parts of `object` that its author has written: name, labels, annotations and spec.
std::string ManifestOf(const k8s::Json& object);

}  // namespace dohle::reconcile
