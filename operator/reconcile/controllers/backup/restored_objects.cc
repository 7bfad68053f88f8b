#include "operator/reconcile/controllers/backup/restored_objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/check.h"
#include "lib/base/text_list.h"
#include "operator/api/decode.h"
#include "operator/api/encode.h"
#include "operator/api/string_formats.h"
#include "operator/api/user.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/ownership/attachment.h"
#include "operator/reconcile/controllers/topic/topic_resource.h"
#include "operator/reconcile/controllers/user/user_secret.h"
#include "operator/reconcile/decide/certificates/authority.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

std::string OmissionOf(const k8s::Json& object, std::string_view cause) {
  return AsSentence(fmt::format("The {} {} was not restored, because {}", k8s::FindString(object, "kind"),
                                ToString(k8s::NameOf(object)), cause));
}

// The namespace and the name come from the backup and become part of a request's URL, so both are validated.
bool HasValidName(const k8s::Json& object) {
  const k8s::ObjectName name = k8s::NameOf(object);
  const auto valid = [](const std::string& part) {
    return part.size() <= 253 && api::kSecretReferenceFormat.matches(part);
  };
  return valid(name.ns) && valid(name.name);
}

class AttachmentReader {
 public:
  AttachmentReader(const ClusterResource& cluster, const kafka::Attachments& attachments)
      : cluster_(cluster),
        attachments_(attachments),
        clone_(!attachments.contains(kClusterAttachment) ||
               attachments.at(kClusterAttachment) != ToString(cluster.meta.name)) {}

  StatusOr<RestoredObjects> Read(const object_store::KeyRing& keys) {
    for (const auto& [key, value] : attachments_) {
      if (!key.starts_with(kSecretAttachments)) continue;
      DOHLE_ASSIGN_OR_RETURN(secrets_[key], OpenSecret(keys, key, value));
    }
    if (secrets_.contains(kAuthoritiesAttachment)) AddAuthorities();
    for (const auto& [key, value] : attachments_) {
      if (key.starts_with(kUserAttachments)) AddUser(key, AttachedResource::Parse(value));
      if (key.starts_with(kTopicAttachments)) AddTopic(AttachedResource::Parse(value));
    }
    return std::move(restored_);
  }

 private:
  void Skip(const k8s::Json& object, std::string_view cause) {
    restored_.omissions.push_back(OmissionOf(object, cause));
  }
  void Add(const k8s::Resource& kind, k8s::Json object) {
    DOHLE_CHECK(object.is_object());
    restored_.objects.push_back({kind, std::move(object)});
  }

  k8s::Json ObjectOf(const k8s::Resource& kind, const std::string& ns, const std::string& manifest) const {
    k8s::Json object = k8s::ReadJson(ManifestOf(k8s::ParseJson(manifest).value_or(k8s::Json())));
    const k8s::ObjectName name{ns, k8s::FindString(object, "metadata.name")};
    // When the backup is restored into a Cluster of another name or namespace, drop the labels and
    // annotations. The Helm release or GitOps application of the original would otherwise claim the copy.
    if (clone_) object.erase("metadata");
    object.merge_patch(k8s::NewObject(kind, name));
    if (ns != cluster_.meta.name.ns) return object;
    object["spec"]["cluster"] = cluster_.meta.name.name;
    return object;
  }

  void AddAuthorities() {
    const resources::Options any_options;  // The metadata does not depend on the options.
    k8s::Json secret = resources::NewClusterObject({cluster_.meta, cluster_.spec, any_options}, k8s::kSecrets,
                                                   resources::AuthoritiesSecretName(cluster_.meta.name.name),
                                                   resources::Ownership::kOutlivesCluster, "certificates");
    const SecretEntries& entries = secrets_[kAuthoritiesAttachment];
    const StatusOr<Authorities> authorities = DecodeAuthorities({entries.begin(), entries.end()});
    if (!authorities.ok()) return Skip(secret, "it is invalid");
    const SecretFiles files = EncodeAuthorities(*authorities);
    secret["type"] = resources::kCertificatesSecretType;
    secret["data"] = EncodeSecretData({files.begin(), files.end()});
    Add(k8s::kSecrets, std::move(secret));
  }

  void AddUser(const std::string& key, const AttachedResource& attached) {
    k8s::Json object = ObjectOf(k8s::kUsers, cluster_.meta.name.ns, attached.manifest);
    const StatusOr<UserResource> user = ReadUserResource(object);
    if (!HasValidName(object) || !user.ok() || !user->errors.empty()) return Skip(object, "it is invalid");
    k8s::Json secret = k8s::NewObject(k8s::kSecrets, user->SecretName());
    SecretEntries entries = secrets_[kSecretAttachments + key];
    std::erase_if(entries, [](const auto& entry) { return !IsUserSecretKey(entry.first); });
    if (user->needs_secret() && entries.empty()) {
      // Restore the User without its credential annotation, which would make it wait for the missing Secret.
      Skip(secret, "the backup does not contain it. Unless it still exists, its User gets new credentials");
      return Add(k8s::kUsers, std::move(object));
    }
    object["metadata"]["annotations"][kCredentialAnnotation] = attached.mark;
    Add(k8s::kUsers, std::move(object));
    if (!user->needs_secret()) return;
    secret["type"] = "Opaque";
    secret["metadata"]["labels"]["dohle.dev/user-of"] = cluster_.meta.name.name;
    secret["metadata"]["annotations"][kCredentialAnnotation] = attached.mark;
    secret["data"] = EncodeSecretData(entries);
    Add(k8s::kSecrets, std::move(secret));
  }

  void AddTopic(const AttachedResource& attached) {
    if (attached.manifest.empty()) return;
    const bool foreign = !attached.ns.empty();
    k8s::Json object =
        ObjectOf(k8s::kTopics, foreign ? attached.ns : cluster_.meta.name.ns, attached.manifest);
    if (foreign && clone_) return Skip(object, "it refers to the original Cluster");
    const StatusOr<TopicResource> topic = ReadTopicResource(object);
    if (!foreign && topic.ok() && topic->spec.bootstrap_servers)
      return Skip(object, "its spec.bootstrapServers could lead to another cluster");
    if (!HasValidName(object) || !topic.ok() || !topic->errors.empty() ||
        foreign == topic->spec.cluster.has_value())
      return Skip(object, "it is invalid");
    DOHLE_CHECK(!foreign || !clone_);
    if (topic->spec.restore || topic->spec.adoption_policy == api::AdoptionPolicy::kRefuse)
      object["metadata"]["annotations"][std::string(kTopicIdAnnotation)] = attached.mark;
    Add(k8s::kTopics, std::move(object));
  }

  const ClusterResource& cluster_;
  const kafka::Attachments& attachments_;
  const bool clone_;
  std::map<std::string, SecretEntries> secrets_;
  RestoredObjects restored_;
};

bool IsFinalRefusal(const Status& status) {
  return absl::IsNotFound(status) || absl::IsPermissionDenied(status) || absl::IsInvalidArgument(status);
}

// Returns why `cluster` may not restore objects into the namespace `ns`, or "" if it may.
env::Task<StatusOr<std::string>> FindMissingConsent(k8s::Client* client, std::string ns,
                                                    std::string cluster) {
  const k8s::ObjectName name{"", ns};
  const StatusOr<k8s::Json> space = co_await client->Get(k8s::kNamespaces, name);
  if (absl::IsPermissionDenied(space.status()))
    co_return std::string("the operator may not read its Namespace, so it cannot check the consent");
  if (!IsFinalRefusal(space.status())) {
    if (!space.ok()) co_return space.status();
    DOHLE_CO_ASSIGN_OR_RETURN(const k8s::ObjectMeta meta, k8s::ReadMeta(*space));
    if (std::ranges::count(NonEmptyParts(meta.Annotation(kRestoreConsentAnnotation)), cluster) > 0)
      co_return std::string();
  }
  co_return fmt::format("its namespace lacks the annotation {}={}", kRestoreConsentAnnotation, cluster);
}

// Returns the spec of `object` in a form that can be compared. The spec of a User is decoded and encoded
// again, because only a User that was stored under an earlier CRD spells out the defaults of its ACLs.
k8s::Json ComparableSpec(const k8s::Resource& kind, const k8s::Json& object) {
  api::UserSpec spec;
  if (kind == k8s::kUsers && api::DecodeFields(object, api::FieldsOf(spec)).empty())
    return api::EncodeSpec(api::FieldsOf(spec));
  return object.value("spec", k8s::Json());
}

struct CreationOutcome {
  std::string omission;  // Explains why the object differs from the backup, or is "".
  bool belongs_to_cluster = false;
};

env::Task<StatusOr<CreationOutcome>> CreateIfAbsent(k8s::Client* client, const DesiredObject* object) {
  const k8s::Json& body = object->body;
  DOHLE_CO_ASSIGN_OR_RETURN(const k8s::ObjectMeta wanted, k8s::ReadMeta(body));
  // Read the object first. If a quota is full, Create() reports that instead of reporting that the object
  // exists.
  StatusOr<k8s::Json> stored = co_await client->Get(object->resource, wanted.name);
  if (absl::IsNotFound(stored.status())) {
    stored = co_await client->Create(object->resource, body);
    if (stored.ok()) co_return CreationOutcome{"", true};
    // A Kafka topic works without its Topic resource, so a Topic is skipped after any permanent refusal.
    // Applications need their User and its Secret, so those are skipped only if they are invalid.
    if (object->resource == k8s::kTopics ? IsFinalRefusal(stored.status())
                                         : absl::IsInvalidArgument(stored.status()))
      co_return CreationOutcome{fmt::format("Kubernetes rejects it: {}", Message(stored.status()))};
    if (absl::IsAlreadyExists(stored.status())) stored = co_await client->Get(object->resource, wanted.name);
  }
  if (!stored.ok()) co_return stored.status();
  DOHLE_CO_ASSIGN_OR_RETURN(const k8s::ObjectMeta existing, k8s::ReadMeta(*stored));
  if (existing.deleting())
    co_return UnavailableError("the {} {} is still being deleted", object->resource.kind,
                               ToString(wanted.name));
  for (const char* path : {"spec.cluster", "spec.bootstrapServers"}) {
    if (k8s::FindString(*stored, path) != k8s::FindString(body, path))
      co_return CreationOutcome{"it exists and belongs to another cluster"};
  }
  bool same = ComparableSpec(object->resource, *stored) == ComparableSpec(object->resource, body);
  if (object->resource == k8s::kSecrets) {
    // Compare the content only if the Secret has the expected type and labels. Otherwise, the author of the
    // Cluster could put a guess into the backup, and learn from the status whether an unrelated Secret
    // matches it.
    const bool own = k8s::FindString(*stored, "type") == k8s::FindString(body, "type") &&
                     std::ranges::includes(existing.labels, wanted.labels);
    same = own && k8s::DecodedSecretData(*stored) == k8s::DecodedSecretData(body);
  } else {
    const std::string_view key = object->resource == k8s::kUsers ? kCredentialAnnotation : kTopicIdAnnotation;
    if (existing.Annotation(key).empty() && !wanted.Annotation(key).empty()) {
      DOHLE_CO_RETURN_IF_ERROR(
          co_await k8s::SetAnnotation(client, object->resource, existing, key, wanted.Annotation(key)));
    }
  }
  co_return CreationOutcome{same ? "" : "another version of it exists", true};
}

}  // namespace

StatusOr<RestoredObjects> PlanRestoredObjects(const ClusterResource& cluster,
                                              const kafka::Attachments& attachments,
                                              const object_store::KeyRing& keys) {
  return AttachmentReader(cluster, attachments).Read(keys);
}

env::Task<Status> CreateRestoredObjects(k8s::Client* client, k8s::ObjectName cluster,
                                        RestoredObjects* restored) {
  std::map<std::string, std::string> refusals;
  refusals[cluster.ns] = "";
  bool has_user = true;
  for (const DesiredObject& object : restored->objects) {
    // The Secret of a User directly follows that User.
    if (object.resource == k8s::kSecrets && !has_user) continue;
    const std::string ns = k8s::NameOf(object.body).ns;
    if (!refusals.contains(ns)) {
      DOHLE_CO_ASSIGN_OR_RETURN(refusals[ns], co_await FindMissingConsent(client, ns, ToString(cluster)));
    }
    CreationOutcome outcome{refusals[ns]};
    if (outcome.omission.empty()) {
      DOHLE_CO_ASSIGN_OR_RETURN(outcome, co_await CreateIfAbsent(client, &object));
    }
    DOHLE_CHECK(outcome.belongs_to_cluster || !outcome.omission.empty());
    has_user = outcome.belongs_to_cluster;
    if (!outcome.omission.empty()) restored->omissions.push_back(OmissionOf(object.body, outcome.omission));
  }
  co_return OkStatus();
}

}  // namespace dohle::reconcile
